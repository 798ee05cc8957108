/**
 * A purge covers the dead letters up to its own timestamp. A purged job can still become one while the purge is on its
 * way, or on the other side of a partition. The root finds those in its log, and purges them too. So it does with
 * dead letters whose topic was too long to name the original's; earlier ones on that topic go with them.
 */
import type { LogIndex, PurgeBody, Timestamp } from '@jwp/protocol'
import type { GroupParts } from './parts.js'

export class LateDeadLetters {
  #purges = ''
  #deadRevision = 0
  #checkedUpTo = 0

  constructor(private readonly needs: GroupParts) {}

  /** Call at the root, once its own dead letters are applied. */
  purge(): void {
    const { policies, groups, log, commit, ownEntries } = this.needs
    const purges = `${policies.version} ${log.lastEpoch}`
    if (purges === this.#purges && groups.deadRevision === this.#deadRevision) return
    const late = new Map<string, Timestamp>()
    const isNew = purges !== this.#purges
    if (isNew) this.#find(late, '$dead/+', 0, log.base)
    this.#find(late, '$dead/#', Math.max(log.base, isNew ? 0 : this.#checkedUpTo), commit.applied)
    this.#purges = purges
    this.#deadRevision = groups.deadRevision
    this.#checkedUpTo = commit.applied
    for (const [filter, before] of late)
      ownEntries.publishJson('purge', { filter, before } satisfies PurgeBody)
  }

  /** @param late gets the newest timestamp of a purged job's dead letter, by topic */
  #find(late: Map<string, Timestamp>, filter: string, start: LogIndex, end: LogIndex): void {
    const { policies, codec, openReader } = this.needs
    const reader = openReader({ filters: [filter], broadcasts: false, start, end, asks: 'none' })
    for (let slice; (slice = reader.next({ bytes: Infinity }, Infinity));) {
      const { run } = slice
      for (let k = 0; k < run.count; k++) {
        const original = codec.deadLetterOf(run.bodyAt(k))
        if (original !== undefined && original.timestamp <= policies.purgedUpTo(original.topic))
          late.set(run.topic!, run.firstTimestamp + k)
      }
    }
  }
}
