/**
 * Continues the sequence numbers of an expired publisher that turns out to be in use. A restoring `skip` entry
 * reinstates its last number, so that messages it resends are dropped as duplicates. Such a skip loses no message, and
 * subscribers get no gap.
 */
import type { LogIndex, LogRun, PendingEntry, PublisherId, PublisherMark } from '@jwp/protocol'
import type { Commit } from '../commit/commit.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import { restoring } from '../log/publisher-numbers.js'
import type { PublishersHost } from './host.js'
import type { OwnEntries } from './own-entries.js'

export interface NumberRestorationNeeds {
  readonly host: Pick<PublishersHost, 'expiredPublishers'>
  readonly commit: Pick<Commit, 'applied'>
  readonly ownEntries: Pick<OwnEntries, 'skip'>
  readonly log: Pick<Log, 'isRestoring' | 'last' | 'lastNumber' | 'marksOf' | 'numbersBefore'>
  readonly queue: Pick<OutboundQueue, 'lowest'>
}

export class NumberRestoration implements LogFollower {
  /**
   * By publisher, the sequence number that this server has asked to restore with a `skip` entry that is not in the log
   * yet.
   */
  readonly #inFlight = new Map<PublisherId, number>()
  /**
   * Publisher expiries that are in the log, but perhaps not yet applied to the broker's table of expired publishers.
   */
  readonly #unapplied = new Map<PublisherId, readonly [lastNumber: number, index: LogIndex]>()

  constructor(private readonly needs: NumberRestorationNeeds) {}

  restore(marks: readonly PublisherMark[]): void {
    const fresh = marks.filter(([publisher, n]) => this.#inFlight.get(publisher) !== n)
    for (const [publisher, n] of fresh) this.#inFlight.set(publisher, n)
    this.needs.ownEntries.skip(fresh, restoring)
  }

  /**
   * At the root: whether this publisher's queued entries must wait until its number is restored. If so, starts
   * restoring it.
   */
  delaysEntriesOf(publisher: PublisherId): boolean {
    const n = this.#expiredNumberOf(publisher)
    if (n === 0 || this.needs.queue.lowest(publisher) === undefined) return false
    this.restore([[publisher, n]])
    return true
  }

  /**
   * Whether this `skip` entry must wait until the expired publishers that it names have their sequence numbers
   * restored. If so, starts restoring them. Logged earlier, the entry would report logged messages as lost, or restore
   * too low a number.
   */
  delaysSkip(skip: PendingEntry): boolean {
    const { log } = this.needs
    const isRestoring = log.isRestoring(skip)
    const expired = log.marksOf(skip).flatMap(([publisher, upTo]): PublisherMark[] => {
      const n = this.#expiredNumberOf(publisher)
      return n > (isRestoring ? upTo : 0) ? [[publisher, n]] : []
    })
    this.restore(expired)
    return expired.length > 0
  }

  /** Call directly after these `skip` or `expire` entries have been appended to the log. */
  appended(run: LogRun): void {
    const { log, commit } = this.needs
    for (const [publisher, [, index]] of this.#unapplied)
      if (index <= commit.applied) this.#unapplied.delete(publisher)
    for (let k = 0, index = log.last - run.count + 1; k < run.count; k++, index++) {
      if (run.kind === 'skip')
        for (const [publisher] of log.marksOf(run.pendingAt(k))) this.#inFlight.delete(publisher)
      else for (const [publisher, n] of log.numbersBefore(index)) this.#unapplied.set(publisher, [n, index])
    }
  }

  truncateTo(end: LogIndex): void {
    for (const [publisher, [, index]] of this.#unapplied) if (index > end) this.#unapplied.delete(publisher)
  }

  restartAt(): void {
    this.#inFlight.clear()
    this.#unapplied.clear()
  }

  /** The last sequence number of an expired publisher, or 0 if the publisher has not expired or is new. */
  #expiredNumberOf(publisher: PublisherId): number {
    const { log, commit, host } = this.needs
    if (log.lastNumber(publisher) > 0) return 0
    const [n = 0, index = 0] = this.#unapplied.get(publisher) ?? []
    return index > commit.applied ? n : host.expiredPublishers.duplicatesUpTo(publisher)
  }
}
