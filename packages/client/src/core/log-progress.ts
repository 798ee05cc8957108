/** How far this client is in the log: what it has seen, what the program has handled, and what the server knows of that. */
import { anonymous, cutLineage, lineageEnd, type Lineage, type LogIndex } from '@jwp/protocol'
import { Confirmations } from './confirmations.js'
import { Cursors } from './cursors.js'
import type { Broadcast, LogPlace } from './effects.js'
import { Handled } from './handled.js'
import type { ClientOptions } from './options.js'
import type { Outbox } from './outbox.js'
import type { ReadFlow } from './read-flow.js'
import { SeenLog } from './seen-log.js'
import { SeenNumbers } from './seen-numbers.js'
import type { ServerSearch } from './server-search.js'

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

/** A merge has appended the truncated messages again within this time. */
const mergeWithinMs = 60_000

export class LogProgress {
  readonly #needs: LogProgressNeeds
  readonly #seen = new SeenLog()
  readonly #numbers: SeenNumbers
  readonly #handled: Handled
  readonly #confirmations: Confirmations
  readonly cursors: Cursors
  /** A named user's program has handled a message. */
  hasHandled = false
  #serverHasCursors = false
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

  /** Of what we have seen, what the program is done with. */
  get handledLineage(): Lineage {
    return cutLineage(this.#seen.lineage, Math.min(this.#handled.end, this.cursors.lowest))
  }

  /** How far we are. */
  get end(): LogIndex {
    return this.#seen.end
  }

  /** How far we ever were, in a log that may have been cut since, or of which this server has less. */
  get furthest(): LogIndex {
    return Math.max(this.#furthest, this.#seen.end)
  }

  /** The position has recently moved back, so messages that this client has seen may come again at any index. */
  get expectsRepeats(): boolean {
    return this.#needs.time.nowMs < this.#rewoundAtMs + mergeWithinMs
  }

  /** There is a log position to continue from, even if it is the very beginning. */
  get hasBegun(): boolean {
    return this.#seen.hasBegun
  }

  /** A connection begins. @param isUnconfirmed its server does not know yet that we have come to the end of this */
  begin(lineage: Lineage, isUnconfirmed: boolean, serverHasCursors = false): void {
    this.#serverHasCursors = serverHasCursors
    this.#furthest = this.furthest
    if (lineageEnd(lineage) < this.#seen.end) this.#rewound(lineageEnd(lineage))
    this.#seen.startAt(lineage)
    this.#handled.cutTo(this.#seen.end)
    this.cursors.cutTo(this.#seen.end)
    // A client that resumes has shown what it has seen. Only the client knows what it has handled of that.
    this.#confirmations.begin(isUnconfirmed ? 0 : this.#confirmable)
  }

  /**
   * The server goes on from there: what was between is kept no longer.
   * @param from where the gap begins: it may be the only word of a cut, since a log that is cut to nothing has no epoch
   */
  jumpTo(lineage: Lineage, from: LogIndex): void {
    this.#cutFrom(from)
    this.#seen.startAt(lineage)
  }

  /** The cluster's log is another one: the next login names no position. The publishers' numbers stay. */
  forget(): void {
    this.#furthest = 0
    this.#seen.forget()
  }

  /** The entry at this place has come, and so all before it. */
  arrivedAt({ epoch, index }: LogPosition): void {
    if (this.#needs.readFlow.hasSkipped) return
    this.#cutFrom(index)
    this.#seen.reached(epoch, index)
  }

  /** All up to there that is for us has come, if there was anything. */
  toldPlace(place: LogPosition | undefined): void {
    if (place === undefined || place.index <= this.#seen.end) return
    this.arrivedAt(place)
    this.confirmIfDue()
  }

  /** True the first time that this message of this publisher comes. */
  isNew(message: Pick<Broadcast, 'publisher' | 'n'>): boolean {
    return this.#numbers.isNew(message)
  }

  /** The broadcast at this place is about to be handed out. */
  handedOut(place: LogPosition): void {
    this.#handled.handedOut(place)
  }

  /** The program is done with what is at this place, and with all before it. */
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
    const cursors = (this.#serverHasCursors ? this.cursors.apartFrom(index) : []).map(([filter, at]) =>
      at > index ? ([filter, at, this.#seen.epochAt(at)!] as const) : ([filter, at] as const),
    )
    const isNews = this.#confirmations.isBehind(index) || cursors.length > 0
    this.#confirmations.told(index)
    if (!isNews) return
    const epoch = this.#seen.epochAt(index)
    this.#needs.outbox.send({
      command: 'DELIVERED',
      index,
      ...(epoch === undefined ? {} : { epoch }),
      ...(cursors.length === 0 ? {} : { cursors }),
    })
  }

  /** With one cursor per device, that cursor waits for the slowest subscription. */
  get #confirmable(): LogIndex {
    return this.#serverHasCursors ? this.#handled.end : Math.min(this.#handled.end, this.cursors.lowest)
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

  /** What we had seen from this place on, if anything, is in the log no longer. */
  #cutFrom(index: LogIndex): void {
    if (index > this.#seen.end) return
    this.#furthest = this.furthest
    this.#rewound(index - 1)
    this.#handled.cutTo(index - 1)
    this.cursors.cutTo(index - 1)
    this.#confirmations.cutTo(index - 1)
  }
}
