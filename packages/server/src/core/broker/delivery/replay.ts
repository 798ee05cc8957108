/**
 * What one SUBSCRIBE asks for of the past, for one client: it looks for where the last so many begin, reads the log
 * from there on, and then what is retained and was not among that. Each step does as much as there is room for.
 */
import {
  anonymous,
  filterMatches,
  inboxKindOf,
  LogRun,
  type ClientId,
  type LogIndex,
  type PastMark,
  type Platform,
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
import { MessageBatch } from './stream-event.js'

export interface ReplayNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'runFrom' | 'runUpTo'>
  readonly retained: Pick<Retained, 'of' | 'orders' | 'rows'>
  readonly directory: Pick<Directory, 'heldSince'>
  readonly permissions: Pick<Permissions, 'now'>
  readonly sessions: Pick<Sessions, 'get'>
  readonly clientWindows: Pick<ClientWindows, 'roomOf' | 'sent'>
  readonly platform: Pick<Platform, 'encodeUtf8' | 'decodeUtf8'>
  readonly outbox: Pick<Outbox, 'deliver' | 'sendToClient'>
}

export interface ReplayRequest {
  readonly filters: readonly string[]
  /** Also what has no topic. */
  readonly broadcasts: boolean
  /** The log is read after this place; undefined: not at all… */
  readonly after?: LogIndex | undefined
  /** …and from where the last so many begin that match, up to there. */
  readonly last?: number | undefined
  /** What the client calls it. */
  readonly id?: number
}

/** How much may be done now, in bytes: what is looked at and not sent counts as well. */
export interface Room {
  bytes: number
}

/** To look at a run or a retained activity, for each filter. */
const lookBytes = 16

export class Replay {
  readonly #needs: ReplayNeeds
  readonly #client: ClientId
  readonly #format: StreamFormat
  readonly #past: PastLog
  readonly #broadcasts: boolean
  readonly #id: { readonly id?: number }
  /** The client has been answered, so this may come. */
  isStarted = false
  #filters: readonly string[]
  /** How many activities are still to be found, from the cursor back. */
  #toFind: number
  /** Everything between these two was read. */
  #after: LogIndex
  #cursor: LogIndex
  /** But for this, which was dropped before: from after the one index to the other. */
  readonly #lost: (readonly [from: LogIndex, to: LogIndex])[] = []
  #missed = 0
  #retained: RetainedReader | undefined

  /** @param end all that follows is new to the client */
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

  /** These are not wanted any more. */
  without(filters: readonly string[]): void {
    this.#filters = this.#filters.filter((filter) => !filters.includes(filter))
    this.#retained?.narrowTo(this.#filters)
  }

  cutTo(end: LogIndex, cut: readonly LogRun[]): void {
    this.#past.cutTo(end, cut)
  }

  /**
   * @param position how far the client was served: all after it is new to it
   * @returns whether all of it was sent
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

  /** How many the client takes. */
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

  /** @returns whether these were all */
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

  #wasReplayed({ index }: RetainedRow): boolean {
    return index > this.#after && !this.#lost.some(([from, to]) => index > from && index <= to)
  }

  #write(run: LogRun, first: LogIndex, why: PastMark): void {
    const { outbox, clientWindows, platform } = this.#needs
    outbox.deliver([this.#client], [new MessageBatch(run, first, this.#format, platform, why)])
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

  /** It was written to whoever had this name before. */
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
