/** Projection of purges. Each stays as a tombstone, so that it also reaches servers and history that arrive later. */
import {
  broadcastFilter,
  filterCovers,
  isDeadLetterTopic,
  isExactFilter,
  originOfDeadLetter,
  purgeBodyShape,
  tombstoneShape,
  type LogEntry,
  type LogIndex,
  type Platform,
  type Timestamp,
  type Tombstone,
} from '@jwp/protocol'
import { bodyOf, KeyedTable, keyedTable } from '../common/keyed-table.js'
import type { Republish } from '../common/projection.js'
import { TopicTree } from '../common/topic-tree.js'

export const purgesTable = keyedTable('purges', tombstoneShape)

/** The purges' tombstones, by filter. */
export class Purges extends KeyedTable<Tombstone> {
  readonly #platform: Pick<Platform, 'decodeUtf8'>
  #lookup: { readonly revision: number; readonly bounds: TopicTree<Timestamp> } | undefined

  constructor({ platform }: { readonly platform: Pick<Platform, 'decodeUtf8'> }) {
    super(purgesTable)
    this.#platform = platform
  }

  /** The timestamp up to which a topic is purged, or 0. A purge of a topic also covers its dead letters. */
  upTo(topic: string | undefined): Timestamp {
    if (this.rows.size === 0) return 0
    if (this.#lookup?.revision !== this.revision) {
      this.#lookup = { revision: this.revision, bounds: new TopicTree() }
      for (const [filter, { before }] of this.rows) this.#lookup.bounds.set(filter, before)
    }
    const own = Math.max(0, ...this.#lookup.bounds.matchedBy(topic ?? broadcastFilter))
    if (topic === undefined || !isDeadLetterTopic(topic)) return own
    const origin = originOfDeadLetter(topic)
    return Math.max(own, origin === '' ? (this.rows.get('#')?.before ?? 0) : this.upTo(origin))
  }

  /** A copy that later entries do not change. */
  frozen(): Pick<Purges, 'rows' | 'upTo'> {
    const copy = new Purges({ platform: this.#platform })
    for (const [filter, row] of this.rows) copy.put(0, filter, row)
    return copy
  }

  /** Whether a tombstone already deletes all that this purge would. */
  covers(filter: string, before: Timestamp): boolean {
    for (const [other, row] of this.rows) if (row.before >= before && filterCovers(other, filter)) return true
    return false
  }

  /** The filters of the tombstones that this purge makes redundant. */
  coveredBy(filter: string, before: Timestamp): string[] {
    const candidates = isExactFilter(filter) ? [filter] : [...this.rows.keys()]
    return candidates.filter((other) => {
      const row = this.rows.get(other)
      return row !== undefined && row.before <= before && filterCovers(filter, other)
    })
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const body = entry.kind === 'purge' ? bodyOf(entry, purgeBodyShape, this.#platform) : undefined
    if (body === undefined || this.covers(body.filter, body.before)) return
    for (const other of this.coveredBy(body.filter, body.before)) this.put(index, other, undefined)
    this.put(index, body.filter, { before: body.before, index })
  }

  /** Tombstones that the snapshot lacks are published again. */
  beforeSnapshot({ retentionChanges }: Republish): () => void {
    const before = new Map(this.rows)
    return () => retentionChanges.keepTombstones(before)
  }
}
