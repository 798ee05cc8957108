/**
 * Purges the dead letters that a purge of their original messages has missed. A purge covers dead letters only up to
 * its own timestamp, but a job can become one later: while the purge is in flight, or on the other side of a partition.
 * It also misses a dead letter whose topic omits the original topic for being too long. The root finds both kinds.
 */
import { filterMatches, type LogIndex, type LogRun, type PurgeBody, type Timestamp } from '@jwp/protocol'
import type { Slice } from '../history/values/chunks.js'
import type { GroupParts } from './parts.js'
import { deadFilterOf } from './rows.js'

export class LateDeadLetters {
  #purges = ''
  #deadRevision = 0
  #checkedUpTo = 0
  /**
   * The number of purges published here and not yet applied. Until they are, a search would find the same dead letters
   * again.
   */
  #unapplied = 0

  constructor(private readonly needs: GroupParts) {}

  /**
   * Purges the dead letters of purged jobs. Call at the root, once the dead letters that it has published are applied.
   */
  purge(): void {
    const { policies, groups, log, commit, ownEntries } = this.needs
    const purges = `${policies.version} ${log.lastEpoch}`
    if (this.#unapplied > 0) return
    if (purges === this.#purges && groups.deadRevision === this.#deadRevision) return
    const late = new Map<string, Timestamp>()
    const isNew = purges !== this.#purges
    if (isNew) this.#find(late, '$dead/+', 0, log.base)
    this.#find(late, '$dead/#', Math.max(log.base, isNew ? 0 : this.#checkedUpTo), commit.applied)
    this.#purges = purges
    this.#deadRevision = groups.deadRevision
    this.#checkedUpTo = commit.applied
    for (const [filter, before] of late) {
      this.#republishOthers(filter, before)
      this.#unapplied++
      ownEntries.publishJson('purge', { filter, before } satisfies PurgeBody, () => this.#unapplied--)
    }
  }

  /**
   * Finds the dead letters of purged jobs in a log range.
   * @param late receives the timestamp of the newest such dead letter, by topic
   */
  #find(late: Map<string, Timestamp>, filter: string, start: LogIndex, end: LogIndex): void {
    for (const { run } of this.#letters(filter, start, end))
      if (this.#isPurged(run)) late.set(run.topic!, run.firstTimestamp)
  }

  /**
   * Republishes the dead letters that must survive, since purging one dead letter removes all earlier ones on its
   * topic. Those that have already been retried are left out.
   */
  #republishOthers(topic: string, before: Timestamp): void {
    const { groups, commit, ownEntries } = this.needs
    const named = [...groups.all.values()].filter(
      ({ row }) => row.maxAttempts > 0 && filterMatches(deadFilterOf(row), topic),
    )
    const retriedUpTo = Math.max(0, ...named.map(({ row }) => row.deadCursor ?? 0))
    const leased = new Set(
      named.flatMap(({ leases }) => [...leases.values()].flatMap(({ indexes }) => indexes)),
    )
    for (const { run, index } of this.#letters(topic, 0, commit.applied)) {
      if (run.firstTimestamp > before) return
      if (!this.#isPurged(run) && (index > retriedUpTo || leased.has(index)))
        ownEntries.publishActivity({ body: run.bodyAt(0), topic, retain: undefined })
    }
  }

  #isPurged(letter: LogRun): boolean {
    const original = this.needs.codec.deadLetterOf(letter.bodyAt(0))
    return original !== undefined && original.timestamp <= this.needs.policies.purgedUpTo(original.topic)
  }

  /** Yields the matching dead letters, one per slice. */
  *#letters(filter: string, start: LogIndex, end: LogIndex): Generator<Slice> {
    const reader = this.needs.openReader({
      filters: [filter],
      broadcasts: false,
      start,
      end,
      asks: 'none',
      includesExpired: true,
    })
    for (let slice; (slice = reader.next({ bytes: Infinity }, 1));) yield slice
  }
}
