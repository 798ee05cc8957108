/**
 * The replay for one SUBSCRIBE: scans back for the last N matches, reads the history from there, then sends the retained
 * messages that were not among them. Each step is bounded by a byte budget.
 */
import {
  LogRun,
  type ClientId,
  type LogIndex,
  type PastMark,
  type RetainedRow,
  type Timestamp,
} from '@jwp/protocol'
import type { ClientWindows } from '../subscriptions/client-windows.js'
import type { Log } from '../../replication/log/log.js'
import type { Outbox } from '../../outbox.js'
import type { ReadingRights } from '../acl/reading-rights.js'
import type { History } from '../history/history.js'
import { countIn, type Interval, type Losses } from '../history/losses.js'
import { OpenScan } from '../history/open-scan.js'
import { unbounded } from '../history/scan.js'
import type { Selection } from '../history/selection.js'
import type { Retained } from '../subscriptions/retained.js'
import { PastLog } from './past-log.js'
import { RetainedReader } from './retained-reader.js'
import type { StreamFormat } from './stream.js'
import type { MessageBatch } from './stream-event.js'

export interface ReplayNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base'>
  readonly history: Pick<History, 'inLogOrder' | 'revisionUpTo' | 'select'>
  readonly losses: Pick<Losses, 'after' | 'isIncomplete' | 'readable' | 'skippedIn'>
  readonly retained: ConstructorParameters<typeof RetainedReader>[0] & Pick<Retained, 'of'>
  readonly readingRights: Pick<ReadingRights, 'mayReadPast'>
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
  /** Leave out messages before this timestamp. */
  readonly since?: Timestamp | undefined
  /** Losses up to this index need no further report. */
  readonly reportedUpTo?: LogIndex | undefined
  /** The client's request id. */
  readonly id?: number
}

/** The remaining budget in bytes. Scanning counts as well as sending. */
export interface Room {
  bytes: number
}

interface Reading {
  readonly scan: OpenScan
  readonly end: LogIndex
  /** What follows the end is being copied. */
  readonly endsAtHole: boolean
  readonly lost: readonly Interval[]
}

/** Cost of looking at a run or a retained message, and of a scan step, which may read a chunk. */
const lookBytes = 128
const stepBytes = 2_048

export class Replay {
  readonly #needs: ReplayNeeds
  readonly #client: ClientId
  readonly #format: StreamFormat
  readonly #request: ReplayRequest
  readonly past: PastLog
  /** SUBSCRIBED has been sent. */
  isStarted = false
  /** What it needs next is being copied from another server. */
  isWaiting = false
  /** The steps that it has taken, and the earliest time for the next. */
  readonly pace = { steps: 0, nextMs: 0 }
  #filters: readonly string[]
  /** Matches that the backward scan has yet to find. */
  #toFind: number
  /** The range (after, cursor] has been read. */
  #after: LogIndex
  #cursor: LogIndex
  #missed = 0
  #reportedUpTo: LogIndex
  /** Per topic, the index of the newest replayed message that was published as retained. */
  readonly #replayed = new Map<string, LogIndex>()
  #retained: RetainedReader | undefined
  #reading: Reading | undefined
  /** Delivered together at the end of `advance`. */
  #events: MessageBatch[] = []
  #unsentLines = 0

  /** @param end the last index to replay */
  constructor(
    needs: ReplayNeeds,
    client: ClientId,
    format: StreamFormat,
    request: ReplayRequest,
    end: LogIndex,
  ) {
    this.#needs = needs
    this.#client = client
    this.#format = format
    this.#request = request
    this.past = new PastLog(needs.history, end)
    this.#filters = request.filters
    this.#reportedUpTo = request.reportedUpTo ?? 0
    this.#toFind = request.last ?? 0
    this.#after = this.#cursor = Math.min(end, request.after ?? end)
  }

  get filters(): readonly string[] {
    return this.#filters
  }

  without(filters: readonly string[]): void {
    this.#filters = this.#filters.filter((filter) => !filters.includes(filter))
    this.#retained?.narrowTo(this.#filters)
    this.#reading = undefined
  }

  /**
   * @param position the client's stream cursor
   * @returns whether the replay is complete
   */
  advance(room: Room, position: LogIndex): boolean {
    const { id, broadcasts } = this.#request
    this.isWaiting = false
    const isDone = !(broadcasts || this.#filters.length > 0) || this.#advance(room, position)
    this.#send()
    if (!isDone) return false
    const about = {
      ...(id === undefined ? {} : { id }),
      ...(this.#missed > 0 ? { missed: this.#missed } : {}),
    }
    this.#needs.outbox.sendToClient(this.#client, { command: 'REPLAYED', filters: this.#filters, ...about })
    return true
  }

  #advance(room: Room, position: LogIndex): boolean {
    if (this.#toFind > 0) this.#lookBack(room, this.#select())
    if (this.#toFind === 0 && this.#cursor < this.past.end) this.#readOn(room)
    if (this.#toFind > 0 || this.#cursor < this.past.end) return false
    return this.#sendRetained(room, Math.max(position, this.#needs.log.base))
  }

  /** A replay from a position alone resumes a subscription, whose backlog outlasts the policies. */
  #select(): Selection {
    const { broadcasts, last, after, since } = this.#request
    return this.#needs.history.select({
      filters: this.#filters,
      broadcasts,
      obeysPolicies: after === undefined || (since ?? 0) > 0 || (last !== undefined && this.#cursor < after),
      mayRead: (topic) => this.#mayRead(topic, Infinity),
    })
  }

  /** Free slots in the client's window. */
  get #lines(): number {
    return this.#needs.clientWindows.roomOf(this.#client) - this.#unsentLines
  }

  #lookBack(room: Room, selection: Selection): void {
    const { losses } = this.#needs
    const start = this.#cursor
    const [afterIndex] = losses.readable([0, start], true)
    const query = { ...unbounded, selection, isBackward: true, afterIndex, beforeIndex: start + 1 }
    for (const { run, index } of this.past.scan(query)) {
      room.bytes -= run === undefined ? stepBytes : lookBytes
      const isMatch = run !== undefined && this.#mayRead(run.topic, index)
      const count = isMatch ? Math.min(run.count, this.#toFind) : 0
      this.#toFind -= count
      const cursor = run === undefined ? index : index - 1 + (isMatch ? run.count - count : 0)
      this.#after = this.#cursor = Math.min(this.#cursor, cursor)
      if (this.#toFind === 0 || (room.bytes <= 0 && this.#cursor < start)) return
    }
    this.isWaiting = this.#cursor === afterIndex && afterIndex > 0
    if (this.#cursor > 0) return
    // Fewer messages than requested are no loss, unless their policy should have kept more.
    const isShort = losses.isIncomplete(selection, 0, Infinity)
    this.#reportedUpTo = isShort
      ? 0
      : Math.max(this.#reportedUpTo, losses.after(0, selection).at(-1)?.[1] ?? 0)
    this.#toFind = 0
  }

  #readOn(room: Room): void {
    const { log, losses, history } = this.#needs
    const start = this.#cursor
    if (this.#reading === undefined || this.#reading.scan.key !== history.revisionUpTo(this.#reading.end))
      this.#reading = this.#open()
    const { scan, end, endsAtHole, lost } = this.#reading
    while (room.bytes > 0 && this.#lines > 0) {
      const { steps } = scan
      const found = scan.after(this.#cursor)
      if (found === undefined) {
        this.#reading = undefined
        break
      }
      const { run, index } = found
      room.bytes -= lookBytes + stepBytes * (scan.steps - steps)
      this.#cursor = index - 1
      if (run === undefined) continue
      const part = run.slice(0, Math.min(run.endWithin(0, Math.max(1, room.bytes)), this.#lines))
      this.#cursor += part.count
      if (!this.#mayRead(run.topic, index)) continue
      this.#write(part, index, 'replayed')
      if (part.retain !== undefined) this.#replayed.set(part.topic!, this.#cursor)
      room.bytes -= part.byteLength
    }
    const read = [Math.max(start, this.#reportedUpTo), this.#cursor] as const
    this.#missed += countIn([...lost, ...this.past.lost], read, (from, to) => log.activitiesBetween(from, to))
    if (start < log.base) this.#missed += losses.skippedIn([start, Math.min(log.base, this.#cursor)])
    this.isWaiting = this.#reading === undefined && this.#cursor === end && endsAtHole
  }

  /** The archive is read by itself, so that changes of the log do not invalidate its scan. */
  #open(): Reading {
    const { log, history, losses } = this.#needs
    const [selection, afterIndex] = [this.#select(), this.#cursor]
    const wanted = afterIndex < log.base ? Math.min(log.base, this.past.end) : this.past.end
    const [, end] = losses.readable([afterIndex, wanted])
    const afterTimestamp = Math.max(0, (this.#request.since ?? 0) - 1)
    const query = {
      ...unbounded,
      selection,
      isBackward: false,
      afterIndex,
      beforeIndex: end + 1,
      afterTimestamp,
    }
    return {
      scan: new OpenScan(history.revisionUpTo(end), this.past.scan(query)),
      end,
      endsAtHole: end < wanted,
      lost: losses.after(afterIndex, selection),
    }
  }

  /** @returns whether all have been sent */
  #sendRetained(room: Room, end: LogIndex): boolean {
    this.#retained ??= new RetainedReader(this.#needs.retained, this.#filters)
    for (;;) {
      if (room.bytes <= 0 || this.#lines === 0) return false
      const row = this.#retained.next(end)
      if (row === undefined) return true
      room.bytes -= lookBytes
      if (row === 'other' || this.#wasReplayed(row) || !this.#mayRead(row.topic, row.index)) continue
      const { line: body, index, ...about } = row
      this.#write(LogRun.of({ kind: 'activity', body, ...about }), index, 'retained')
      room.bytes -= body.length
    }
  }

  /** Or the stream will deliver it. */
  #wasReplayed({ topic, index, isMerged }: RetainedRow): boolean {
    if (isMerged === true) return false
    return index > this.past.end || (index > this.#after && index <= (this.#replayed.get(topic) ?? 0))
  }

  #write(run: LogRun, first: LogIndex, past: PastMark): void {
    this.#events.push({ run, first, format: this.#format, past })
    this.#unsentLines += run.count
  }

  #send(): void {
    if (this.#events.length === 0) return
    this.#needs.outbox.deliver([this.#client], this.#events)
    this.#needs.clientWindows.sent([this.#client], this.#unsentLines)
    this.#events = []
    this.#unsentLines = 0
  }

  #mayRead(topic: string | undefined, index: LogIndex): boolean {
    return this.#needs.readingRights.mayReadPast(this.#client, topic, index)
  }
}
