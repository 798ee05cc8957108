/** The part of a subscriber's backlog that has left the log. */
import type { LogIndex } from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import type { History } from '../history/history.js'
import { countIn, type Interval, type Losses } from '../history/losses.js'
import { OpenScan } from '../history/open-scan.js'
import { unbounded, type Found } from '../history/scan.js'
import { countBacklog } from '../presence/backlog.js'

export interface ArchivedBacklogNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base'>
  readonly history: Pick<History, 'inLogOrder' | 'revisionUpTo' | 'select'>
  readonly losses: Pick<Losses, 'after' | 'readable' | 'skippedIn'>
}

export interface Subscriber {
  readonly filters: readonly string[]
  readonly broadcasts: boolean
  readonly durable: readonly string[]
  /** Ranges in which only the durable filters apply. */
  readonly away: readonly Interval[]
}

/** Scan steps without a message, after which `next` reports its progress. */
const maxIdleSteps = 32

export class ArchivedBacklog {
  readonly #needs: ArchivedBacklogNeeds
  readonly #away: readonly Interval[]
  readonly #lost: readonly Interval[]
  readonly #lostDurable: readonly Interval[]
  readonly #scan: OpenScan
  /** The log's base when the scan began, unless it ends at a hole. */
  readonly end: LogIndex
  /** What follows the end is still being copied from another server. */
  readonly endsAtHole: boolean

  constructor(
    needs: ArchivedBacklogNeeds,
    { filters, broadcasts, durable, away }: Subscriber,
    after: LogIndex,
  ) {
    const { log, history, losses } = needs
    const selection = history.select({
      filters: [...new Set([...filters, ...durable])],
      broadcasts,
      obeysPolicies: false,
    })
    this.#needs = needs
    this.#away = away
    this.end = losses.readable([after, log.base])[1]
    this.endsAtHole = this.end < log.base
    this.#lost = losses.after(after, selection)
    this.#lostDurable =
      durable.length === 0
        ? []
        : losses.after(after, history.select({ filters: durable, broadcasts: false, obeysPolicies: false }))
    const bounds = { afterIndex: after, beforeIndex: this.end + 1 }
    const scan = history.inLogOrder({ ...unbounded, ...bounds, selection, isBackward: false })
    this.#scan = new OpenScan(this.#keyOf(filters), scan)
  }

  /** Whether it can be read on in a later turn, with these filters. */
  isValid(filters: readonly string[], cursor: LogIndex): boolean {
    return cursor < this.end && this.#scan.key === this.#keyOf(filters)
  }

  #keyOf(filters: readonly string[]): string {
    return `${this.#needs.history.revisionUpTo(this.end)} ${filters.join('\n')}`
  }

  /** Nothing is missing after this index. */
  get lostUpTo(): LogIndex {
    return Math.min(this.end, this.#lost.at(-1)?.[1] ?? 0)
  }

  /** The next messages after `cursor`, or a position before which there are none. Undefined: try again next turn. */
  next(cursor: LogIndex): Found | undefined {
    let found = this.#scan.after(cursor)
    for (let steps = 0; steps < maxIdleSteps; steps++) {
      if (found === undefined || found.run !== undefined || found.index > this.end) break
      found = this.#scan.after(found.index - 1)
    }
    return found
  }

  /** An upper bound for the subscriber's lost messages in (`after`, `upTo`]: it counts those of all topics. */
  missedIn(after: LogIndex, upTo: LogIndex): number {
    const { log, losses } = this.#needs
    const between = (from: LogIndex, to: LogIndex): number => log.activitiesBetween(from, to)
    const online = countBacklog({ after, skippedRanges: this.#away }, upTo, (from, to) =>
      countIn(this.#lost, [from, to], between),
    )
    return (
      Math.max(online, countIn(this.#lostDurable, [after, upTo], between)) + losses.skippedIn([after, upTo])
    )
  }
}
