/**
 * The replay for one SUBSCRIBE: scans back for the last N matches, reads the log from there, then sends the retained
 * messages that were not among them. Each step is bounded by a byte budget.
 */
import {
  anonymous,
  filterMatches,
  inboxKindOf,
  LogRun,
  type ClientId,
  type LogIndex,
  type PastMark,
  type RetainedRow,
} from '@jwp/protocol'
import type { ClientWindows } from '../subscriptions/client-windows.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Log } from '../../replication/log/log.js'
import type { Outbox } from '../../outbox.js'
import type { Directory } from '../accounts/directory.js'
import type { Permissions } from '../acl/permissions.js'
import type { Retained } from '../subscriptions/retained.js'
import { PastLog } from './past-log.js'
import { RetainedReader } from './retained-reader.js'
import type { StreamFormat } from './stream.js'

export interface ReplayNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'runFrom' | 'runUpTo'>
  readonly retained: Pick<Retained, 'of' | 'orders' | 'rows'>
  readonly directory: Pick<Directory, 'heldSince'>
  readonly permissions: Pick<Permissions, 'now'>
  readonly sessions: Pick<Sessions, 'get'>
  readonly clientWindows: Pick<ClientWindows, 'roomOf' | 'sent'>
  readonly outbox: Pick<Outbox, 'deliver' | 'sendToClient'>
}

export interface ReplayRequest {
  readonly filters: readonly string[]
  /** Include messages without a topic. */
  readonly broadcasts: boolean
  /** Replay after this log index; undefined: no history. */
  readonly after?: LogIndex | undefined
  /** Also replay the last N matches before that index. */
  readonly last?: number | undefined
  /** The client's request id. */
  readonly id?: number
}

/** The remaining budget in bytes. Scanning counts as well as sending. */
export interface Room {
  bytes: number
}

/** Cost of scanning one run or retained message, per filter. */
const lookBytes = 16

export class Replay {
  readonly #needs: ReplayNeeds
  readonly #client: ClientId
  readonly #format: StreamFormat
  readonly #past: PastLog
  readonly #broadcasts: boolean
  readonly #id: { readonly id?: number }
  /** SUBSCRIBED has been sent. */
  isStarted = false
  #filters: readonly string[]
  /** Matches that the backward scan has yet to find. */
  #toFind: number
  /** The range (after, cursor] has been read. */
  #after: LogIndex
  #cursor: LogIndex
  /** Ranges (from, to] that were compacted before they could be read. */
  readonly #lost: (readonly [from: LogIndex, to: LogIndex])[] = []
  #missed = 0
  #retained: RetainedReader | undefined

  /** @param end the last index to replay */
  constructor(
    needs: ReplayNeeds,
    client: ClientId,
    format: StreamFormat,
    { filters, broadcasts, after, last, id }: ReplayRequest,
    end: LogIndex,
  ) {
    this.#needs = needs
    this.#client = client
    this.#format = format
    this.#past = new PastLog(needs.log, end)
    this.#broadcasts = broadcasts
    this.#id = id === undefined ? {} : { id }
    this.#filters = filters
    this.#toFind = last ?? 0
    this.#after = this.#cursor = Math.min(end, after ?? end)
  }

  get filters(): readonly string[] {
    return this.#filters
  }

  without(filters: readonly string[]): void {
    this.#filters = this.#filters.filter((filter) => !filters.includes(filter))
    this.#retained?.narrowTo(this.#filters)
  }

  truncateTo(end: LogIndex, cut: readonly LogRun[]): void {
    this.#past.truncateTo(end, cut)
  }

  /**
   * @param position the client's stream cursor
   * @returns whether the replay is complete
   */
  advance(room: Room, position: LogIndex): boolean {
    const isWanted = this.#broadcasts || this.#filters.length > 0
    if (isWanted && !this.#advance(room, position)) return false
    const about = { ...this.#id, ...(this.#missed > 0 ? { missed: this.#missed } : {}) }
    this.#needs.outbox.sendToClient(this.#client, { command: 'REPLAYED', filters: this.#filters, ...about })
    return true
  }

  #advance(room: Room, position: LogIndex): boolean {
    while (this.#toFind > 0 && this.#cursor > this.#past.base) {
      if (room.bytes <= 0) return false
      this.#lookBack(room)
    }
    this.#toFind = 0
    while (this.#cursor < this.#past.end) {
      if (room.bytes <= 0 || this.#lines === 0) return false
      this.#readOn(room)
    }
    return this.#sendRetained(room, Math.max(position, this.#needs.log.base))
  }

  /** Free slots in the client's window. */
  get #lines(): number {
    return this.#needs.clientWindows.roomOf(this.#client)
  }

  #lookBack(room: Room): void {
    room.bytes -= this.#lookBytes
    const run = this.#past.runUpTo(this.#cursor)
    const isAskedFor = this.#isAskedFor(run, this.#cursor)
    const count = isAskedFor ? Math.min(run.count, this.#toFind) : run.count
    if (isAskedFor) this.#toFind -= count
    this.#after = this.#cursor -= count
  }

  #readOn(room: Room): void {
    const { base } = this.#past
    if (this.#cursor < base) return this.#lose(base)
    const first = this.#cursor + 1
    const run = this.#past.runFrom(first)
    room.bytes -= this.#lookBytes
    if (!this.#isAskedFor(run, first)) {
      this.#cursor += run.count
      return
    }
    const part = run.slice(0, Math.min(run.endWithin(0, Math.max(1, room.bytes)), this.#lines))
    this.#cursor += part.count
    this.#write(part, first, 'replayed')
    room.bytes -= part.byteLength
  }

  #lose(upTo: LogIndex): void {
    this.#missed += this.#needs.log.activitiesBetween(this.#cursor, upTo)
    this.#lost.push([this.#cursor, upTo])
    this.#cursor = upTo
  }

  /** @returns whether all have been sent */
  #sendRetained(room: Room, end: LogIndex): boolean {
    this.#retained ??= new RetainedReader(this.#needs.retained, this.#filters)
    for (;;) {
      if (room.bytes <= 0 || this.#lines === 0) return false
      const row = this.#retained.next(end)
      if (row === undefined) return true
      room.bytes -= this.#lookBytes
      if (row === 'other' || this.#wasReplayed(row) || !this.#mayRead(row.topic, row.index)) continue
      const { line: body, index, ...about } = row
      this.#write(LogRun.of({ kind: 'activity', body, ...about }), index, 'retained')
      room.bytes -= body.length
    }
  }

  #wasReplayed({ index, isMerged }: RetainedRow): boolean {
    if (isMerged === true) return false
    return index > this.#after && !this.#lost.some(([from, to]) => index > from && index <= to)
  }

  #write(run: LogRun, first: LogIndex, past: PastMark): void {
    const { outbox, clientWindows } = this.#needs
    outbox.deliver([this.#client], [{ run, first, format: this.#format, past }])
    clientWindows.sent([this.#client], run.count)
  }

  #isAskedFor({ kind, topic }: LogRun, index: LogIndex): boolean {
    if (kind !== 'activity') return false
    const matches =
      topic === undefined ? this.#broadcasts : this.#filters.some((filter) => filterMatches(filter, topic))
    return matches && this.#mayRead(topic, index)
  }

  /** The current ACLs decide, whatever was allowed when the message was published. */
  #mayRead(topic: string | undefined, index: LogIndex): boolean {
    const { permissions, sessions } = this.#needs
    if (this.#isToAnother(topic, index)) return false
    const member = sessions.get(this.#client)?.member
    return permissions.now.with(member?.rules).allows(this.#username, 'subscribe', topic)
  }

  /** The message was addressed to a previous owner of this username. */
  #isToAnother(topic: string | undefined, index: LogIndex): boolean {
    if (topic === undefined || inboxKindOf(topic) !== 'user') return false
    return index <= this.#needs.directory.heldSince(this.#username)
  }

  get #username(): string {
    return this.#needs.sessions.get(this.#client)?.member?.username ?? anonymous
  }

  get #lookBytes(): number {
    return lookBytes * (this.#filters.length + 1)
  }
}
