/** Answers requests for pages of history, in order per client, within a budget per turn. */
import {
  anonymous,
  defaultHistoryLimit,
  refusal,
  timestampAtUnixMs,
  type ClientId,
  type HistoryGap,
  type Refusal,
  type Timestamp,
} from '@jwp/protocol'
import type { Outbox } from '../../outbox.js'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'
import type { TurnTime } from '../../turn-time.js'
import type { ReadingRights } from '../acl/reading-rights.js'
import type { CommandOf } from '../commands.js'
import type { Streams } from '../delivery/streams.js'
import { InvalidCommand } from '../invalid-command.js'
import type { ConnectionUsage } from '../quotas/connection-usage.js'
import { heapCosts } from '../quotas/heap-costs.js'
import type { Quotas } from '../quotas/quotas.js'
import type { ClientState } from '../sessions/client-state.js'
import type { SessionListener } from '../sessions/session-listener.js'
import type { Archive } from './archive.js'
import { cut, type Slice } from './chunks.js'
import { cursorAt, parseCursor, type Cursor } from './cursor.js'
import type { History } from './history.js'
import type { Losses } from './losses.js'
import { timestampOf, unbounded } from './scan.js'
import type { Selection } from './selection.js'

export interface PagesNeeds {
  readonly time: TurnTime
  readonly log: Pick<Log, 'at' | 'last' | 'lastTimestamp'>
  readonly commit: Pick<Commit, 'applied'>
  readonly archive: Pick<Archive, 'coverage'>
  readonly history: Pick<History, 'hiddenUpTo' | 'inTimeOrder' | 'select'>
  readonly losses: Pick<Losses, 'goneUpTo' | 'isAwaited' | 'isIncomplete'>
  readonly readingRights: Pick<ReadingRights, 'mayReadPast' | 'mayUseFilter'>
  readonly streams: Pick<Streams, 'isBlocked'>
  readonly quotas: Pick<Quotas, 'connectionMemory'>
  readonly connectionUsage: Pick<ConnectionUsage, 'add'>
  readonly outbox: Pick<Outbox, 'deliver' | 'sendToClient'>
}

interface Request {
  readonly command: CommandOf<'history'>
  readonly isBackward: boolean
  /** Exclusive, as is the position. */
  readonly start: Timestamp
  /** Removals up to here do not make the request's cursor stale. */
  readonly knownGoneUpTo: Timestamp
  /** Until then it waits for a lagging log or a copy. */
  readonly deadlineMs: number
  position: Timestamp
  /** In scan order. */
  slices: Slice[]
  count: number
  bytes: number
  hiddenUpTo: Timestamp
  /** The applied timestamp when the scan reached the end of the log; later messages are not on the page. */
  newest?: Timestamp
  isWaiting: boolean
  /** Its last scan needs a copy of what lies between these timestamps. */
  awaited?: readonly [after: Timestamp, before: Timestamp]
}

const maxPageBytes = 4_194_304
const maxPending = 1_024
const waitMs = 3_000
/** Scan steps per turn for all clients. A step reads at most one chunk, or one batch's index rows. */
const turnSteps = 2_048

export class Pages implements SessionListener {
  readonly #needs: PagesNeeds
  /** The longest-waiting client comes first. */
  readonly #pending = new Map<ClientId, Request[]>()
  #steps = 0

  constructor(needs: PagesNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  request(client: ClientState, command: CommandOf<'history'>): void {
    const { time, outbox, readingRights, quotas, connectionUsage } = this.#needs
    const requests = this.#pending.get(client.id) ?? []
    if (requests.length >= maxPending)
      throw new InvalidCommand(`at most ${maxPending} history requests may be unanswered`)
    const fail = (why: Refusal): void =>
      outbox.sendToClient(client.id, { command: 'HISTORY_FAILED', id: command.id, ...why })
    const { before, after, filters, broadcasts } = command
    if (!filters.every((filter) => readingRights.mayUseFilter(client, filter)))
      return fail(refusal('forbidden', 'no permission to read this filter'))
    if (broadcasts && !readingRights.mayReadPast(client.id, undefined, Infinity))
      return fail(refusal('forbidden', 'no permission to read broadcasts'))
    const isBackward = after === undefined
    const cursor = startOf(after ?? before, isBackward)
    if (cursor === undefined)
      return fail(refusal('malformed', 'invalid cursor: pass it as a page returned it'))
    const bytes = heapCosts.request(filters)
    const whyNot = quotas.connectionMemory.whyNot(client.member?.username ?? anonymous, bytes)
    if (whyNot !== undefined) return fail(refusal('no-room', whyNot))
    connectionUsage.add(client.id, bytes)
    const { timestamp: start, goneUpTo: knownGoneUpTo } = cursor
    const empty = { slices: [], count: 0, bytes: 0, hiddenUpTo: 0, isWaiting: false }
    requests.push({
      command,
      isBackward,
      start,
      knownGoneUpTo,
      position: start,
      deadlineMs: time.nowMs + waitMs,
      ...empty,
    })
    this.#pending.set(client.id, requests)
  }

  clientLeft({ id }: ClientState): void {
    this.#pending.delete(id)
  }

  flush(): void {
    if (this.#pending.size === 0) return
    this.#steps = turnSteps
    for (const [client, requests] of [...this.#pending]) {
      if (this.#steps <= 0) return
      if (this.#needs.streams.isBlocked(client)) continue
      this.#pending.delete(client)
      if (this.#advance(client, requests[0]!))
        this.#needs.connectionUsage.add(client, -heapCosts.request(requests.shift()!.command.filters))
      if (requests.length > 0) this.#pending.set(client, requests)
    }
  }

  nextDeadlineMs(): number | undefined {
    let nextMs = Infinity
    for (const [client, [request]] of this.#pending)
      if (!this.#needs.streams.isBlocked(client))
        nextMs = Math.min(nextMs, request!.isWaiting ? request!.deadlineMs : this.#needs.time.nowMs)
    return nextMs === Infinity ? undefined : nextMs
  }

  /** The timestamp up to which the log is applied. */
  get #newest(): Timestamp {
    const { log, commit } = this.#needs
    const next = log.at(commit.applied + 1)
    return next === undefined ? log.lastTimestamp : (log.at(commit.applied)?.timestamp ?? next.timestamp - 1)
  }

  /** @returns whether it was answered */
  #advance(client: ClientId, request: Request): boolean {
    const { time, log, archive, history, losses, readingRights } = this.#needs
    const { command, isBackward, start } = request
    const mayWait = time.nowMs < request.deadlineMs
    const isCursor = typeof (command.after ?? command.before) === 'string'
    // The history of a junior side whose clock was ahead reaches beyond this log.
    const isKnown = archive.coverage.some(({ toTimestamp }) => start <= toTimestamp + 1)
    const isAhead = isCursor && start > this.#newest + 1 && !isKnown
    const isCopying = request.awaited !== undefined && losses.isAwaited(...request.awaited)
    request.isWaiting = mayWait && (isAhead || log.last === 0 || isCopying)
    if (request.isWaiting) return false
    const mayRead = (topic: string | undefined): boolean => readingRights.mayReadPast(client, topic, Infinity)
    const selection = history.select({ ...command, obeysPolicies: true, mayRead })
    if (request.position === start || !isBackward) request.newest = this.#newest
    const more = this.#collect(client, request, selection)
    request.hiddenUpTo = Math.max(request.hiddenUpTo, selection.highestFloor)
    if (more === undefined) return false
    const end = more ? request.position : isBackward ? 0 : Infinity
    const [after, before] = isBackward ? [end, start] : [start, end]
    const isAwaited = losses.isAwaited(after, before)
    if (isAwaited && mayWait) {
      Object.assign(request, { position: start, slices: [], count: 0, bytes: 0, isWaiting: true })
      request.awaited = [after, before]
      return false
    }
    // The next page must not take removals that have happened by now for new ones.
    const ahead = more && !isBackward ? history.hiddenUpTo(selection) : 0
    request.hiddenUpTo = Math.max(request.hiddenUpTo, ahead, losses.goneUpTo(selection))
    const isStale = !isBackward && Math.min(request.newest!, request.hiddenUpTo) > request.knownGoneUpTo
    const isShort = isStale || losses.isIncomplete(selection, after, before)
    this.#answer(
      client,
      request,
      more,
      isAhead || isAwaited ? 'catching-up' : isShort ? 'removed' : undefined,
    )
    return true
  }

  /** @returns whether more messages follow the page; undefined: not known yet */
  #collect(client: ClientId, request: Request, selection: Selection): boolean | undefined {
    const { history, readingRights } = this.#needs
    const { isBackward, command, position: from } = request
    const { limit = defaultHistoryLimit } = command
    const bound = isBackward ? { beforeTimestamp: from } : { afterTimestamp: from }
    const sign = isBackward ? -1 : 1
    let last = from
    for (const found of history.inTimeOrder({ ...unbounded, ...bound, selection, isBackward })) {
      const { run, index } = found
      const next = timestampOf(found, isBackward)
      if (run === undefined && next === (isBackward ? 0 : Infinity)) return false
      // A cursor cannot separate equal timestamps, which the two sides of a partition may have issued.
      const isLater = sign * (next - last) > 0
      if (isLater && --this.#steps <= 0 && next - sign !== from) {
        request.position = next - sign
        return undefined
      }
      if (run === undefined || !readingRights.mayReadPast(client, run.topic, index)) continue
      const room = request.bytes >= maxPageBytes ? 0 : limit - request.count
      if (room <= 0 && isLater) return true
      const count = Math.max(1, Math.min(room, run.count))
      const part = isBackward ? cut({ run, index }, run.count - count) : cut({ run, index }, 0, count)
      request.slices.push(part)
      request.count += count
      request.bytes += part.run.byteLength
      this.#steps -= part.run.byteLength / 2_048
      request.position = last = isBackward ? part.run.firstTimestamp : part.run.lastTimestamp
      if (count < run.count) return true
    }
    return undefined
  }

  #answer(client: ClientId, request: Request, more: boolean, gap: HistoryGap | undefined): void {
    const { outbox } = this.#needs
    const { command, isBackward, slices, start } = request
    if (isBackward) slices.reverse()
    const events = slices.map(
      ({ run, index }) => ({ run, first: index, format: 'positioned', past: 'history' }) as const,
    )
    if (events.length > 0) outbox.deliver([client], events)
    const newest = request.newest!
    const before =
      slices[0]?.run.firstTimestamp ??
      (isBackward ? Math.min(start, newest + 1) : Math.min(start, newest) + 1)
    // A poll continues from what this server has looked at, however old the last match is. At a lagging server it
    // stays where it was.
    const reached = slices.at(-1)?.run.lastTimestamp ?? (typeof command.after === 'string' ? start : 0)
    const after = isBackward
      ? Math.min(start - 1, newest)
      : more
        ? request.position
        : Math.max(newest, reached)
    outbox.sendToClient(client, {
      command: 'HISTORY_END',
      id: command.id,
      before: cursorAt(before),
      after: cursorAt(Math.max(0, after), Math.min(newest, request.hiddenUpTo)),
      more,
      ...(gap === undefined ? {} : { gap }),
    })
  }
}

/** @param from a cursor, or a time in Unix milliseconds */
function startOf(from: string | number | undefined, isBackward: boolean): Cursor | undefined {
  if (from === undefined) return { timestamp: Infinity, goneUpTo: Infinity }
  if (typeof from === 'string') return parseCursor(from)
  return { timestamp: Math.max(0, timestampAtUnixMs(from) - (isBackward ? 0 : 1)), goneUpTo: Infinity }
}
