/** The client's positions in the log: received, handled by the program, and confirmed to the server. */
import { anonymous, cutLineage, lineageEnd, type Lineage, type LogIndex } from '@jwp/protocol'
import { Confirmations } from './confirmations.js'
import { Cursors } from './cursors.js'
import type { Broadcast, LogPlace } from '../common/effects.js'
import { Handled } from './handled.js'
import type { ClientOptions } from '../common/options.js'
import type { Outbox } from '../common/outbox.js'
import type { ReadFlow } from '../connection/read-flow.js'
import { SeenLog } from './seen-log.js'
import { SeenNumbers } from './seen-numbers.js'
import type { ServerSearch } from '../connection/server-search.js'

type LogPosition = Pick<LogPlace, 'epoch' | 'index'>

export interface LogProgressNeeds {
  readonly options: Pick<ClientOptions, 'username' | 'resumes' | 'limits' | 'cursors'>
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'report' | 'send'>
  readonly search: Pick<ServerSearch, 'isOnline'>
  readonly readFlow: Pick<ReadFlow, 'hasSkipped'>
  /** The log has been replaced after this position. */
  readonly onRewound: (position: LogPosition) => void
}

/** The time within which a merge after a partition is expected to append truncated messages again. */
export const mergeWithinMs = 60_000

export class LogProgress {
  readonly #needs: LogProgressNeeds
  readonly #seen = new SeenLog()
  readonly #numbers: SeenNumbers
  readonly #handled: Handled
  readonly #confirmations: Confirmations
  readonly cursors: Cursors
  /** Whether the program has handled any message. Always false for anonymous users. */
  hasHandled = false
  #usesCursors = false
  #furthest: LogIndex = 0
  #rewoundAtMs = -Infinity

  constructor(needs: LogProgressNeeds) {
    const { username, resumes, limits } = needs.options
    this.#needs = needs
    this.#numbers = new SeenNumbers(limits.maxPublishers)
    if (resumes !== undefined) this.#seen.startAt(resumes.lineage)
    this.#handled = new Handled(this.#seen)
    this.cursors = new Cursors(this.#seen, limits.maxPublishers)
    if (needs.options.cursors === true) this.cursors.offer(resumes?.filters ?? [])
    this.#confirmations = new Confirmations(limits, username !== anonymous)
  }

  get lineage(): Lineage {
    return this.#seen.lineage
  }

  /** The received lineage, truncated to what the program has handled. */
  get handledLineage(): Lineage {
    return cutLineage(this.#seen.lineage, Math.min(this.#handled.end, this.cursors.lowest))
  }

  /** The last log index received. */
  get end(): LogIndex {
    return this.#seen.end
  }

  /** The highest log index ever received. It exceeds `end` after a truncation or a move to a lagging server. */
  get furthest(): LogIndex {
    return Math.max(this.#furthest, this.#seen.end)
  }

  /**
   * Whether the client's log position has recently moved back, as after a log truncation. Messages that it has already
   * received may then arrive again at any index.
   */
  get expectsRepeats(): boolean {
    return this.#needs.time.nowMs < this.#rewoundAtMs + mergeWithinMs
  }

  /** There is a log position to continue from, even if it is the very beginning. */
  get hasBegun(): boolean {
    return this.#seen.hasBegun
  }

  /**
   * Starts a connection at the end of `lineage`.
   * @param isUnconfirmed that position has yet to be confirmed to the server
   */
  begin(lineage: Lineage, isUnconfirmed: boolean, usesCursors: boolean): void {
    this.#usesCursors = usesCursors
    this.#furthest = this.furthest
    if (lineageEnd(lineage) < this.#seen.end) this.#rewound(lineageEnd(lineage))
    this.#seen.startAt(lineage)
    this.#handled.truncateTo(this.#seen.end)
    this.cursors.truncateTo(this.#seen.end)
    // A resuming LOGIN tells the server only what the client has received, not what the program has handled. Starting
    // from 0 makes the client confirm the handled position too.
    this.#confirmations.begin(isUnconfirmed ? 0 : this.#confirmable)
  }

  /**
   * Skips a gap of entries that the server no longer stores.
   * @param from the start of the gap. It may be the only sign of a truncation, since a log truncated to nothing has no
   * epoch
   */
  jumpTo(lineage: Lineage, from: LogIndex): void {
    this.#truncateFrom(from)
    this.#seen.startAt(lineage)
  }

  /**
   * Drops the position when the cluster's log has been replaced, so the next login sends none. Deduplication state is
   * kept.
   */
  forget(): void {
    this.#furthest = 0
    this.#seen.forget()
  }

  /** Records that this entry, and therefore all earlier ones, have been received. */
  arrivedAt({ epoch, index }: LogPosition): void {
    if (this.#needs.readFlow.hasSkipped) return
    this.#truncateFrom(index)
    this.#seen.reached(epoch, index)
  }

  /** Advances to a position up to which the server says it has sent all matching messages. */
  advanceTo(place: LogPosition | undefined): void {
    if (place === undefined || place.index <= this.#seen.end) return
    this.arrivedAt(place)
    this.confirmIfDue()
  }

  /** Records a message for deduplication. Returns false for a duplicate. */
  isNew(message: Pick<Broadcast, 'publisher' | 'n'>): boolean {
    return this.#numbers.isNew(message)
  }

  /** Call before delivering the message at this position. */
  handedOut(place: LogPosition): void {
    this.#handled.handedOut(place)
  }

  /** Records that the program has handled the message at this position and all earlier ones. */
  handled({ subscription, ...place }: LogPosition & { readonly subscription?: number }): void {
    this.hasHandled = this.#needs.options.username !== anonymous
    if (subscription === undefined) this.#handled.done(place)
    else this.#confirmations.subscriptionAdvanced(this.cursors.handled(subscription, place))
    this.confirmIfDue()
  }

  confirmIfDue(): void {
    if (this.#needs.search.isOnline && this.#confirmations.isDue(this.#confirmable, this.#needs.time.nowMs))
      this.confirm()
  }

  confirm(): void {
    const index = this.#confirmable
    const cursors = (this.#usesCursors ? this.cursors.apartFrom(index) : []).map(([filter, at]) =>
      at > index ? ([filter, at, this.#seen.epochAt(at)!] as const) : ([filter, at] as const),
    )
    const hasChanged = this.#confirmations.isBehind(index) || cursors.length > 0
    this.#confirmations.sent(index)
    if (!hasChanged) return
    const epoch = this.#seen.epochAt(index)
    this.#needs.outbox.send({
      command: 'DELIVERED',
      index,
      ...(epoch === undefined ? {} : { epoch }),
      ...(cursors.length === 0 ? {} : { cursors }),
    })
  }

  /**
   * The highest log index that the client may report as handled. Without the feature `cursors`, this must
   * not be ahead of the slowest subscription.
   */
  get #confirmable(): LogIndex {
    return this.#usesCursors ? this.#handled.end : Math.min(this.#handled.end, this.cursors.lowest)
  }

  nextDeadlineMs(): number {
    return this.#confirmations.nextDeadlineMs()
  }

  #rewound(index: LogIndex): void {
    this.#rewoundAtMs = this.#needs.time.nowMs
    const epoch = this.#seen.epochAt(index)
    if (epoch !== undefined) this.#needs.onRewound({ epoch, index })
    this.#needs.outbox.report({ event: 'rewound', index })
  }

  /** Handles a truncation: any entries received from `index` on are no longer in the log. */
  #truncateFrom(index: LogIndex): void {
    if (index > this.#seen.end) return
    this.#furthest = this.furthest
    this.#rewound(index - 1)
    this.#handled.truncateTo(index - 1)
    this.cursors.truncateTo(index - 1)
    this.#confirmations.truncateTo(index - 1)
  }
}
