/** Projection of purges. Each stays as a tombstone, so that it also reaches servers and history that arrive later. */
import {
  broadcastFilter,
  filterCovers,
  isExactFilter,
  purgeBodyShape,
  tombstoneShape,
  type LogEntry,
  type LogIndex,
  type Platform,
  type Timestamp,
  type Tombstone,
} from '@jwp/protocol'
import { bodyOf, KeyedTable, keyedTable } from '../keyed-table.js'
import type { Republish } from '../projection.js'
import { TopicTree } from '../topic-tree.js'

export const purgesTable = keyedTable('purges', tombstoneShape)

interface Lookup {
  readonly tree: TopicTree<readonly [filter: string, tombstone: Tombstone]>
  /** The log indexes of its tombstones, ascending. */
  readonly indexes: readonly LogIndex[]
}

/** Rows by filter. */
export class Purges extends KeyedTable<Tombstone> {
  readonly #platform: Pick<Platform, 'decodeUtf8'>
  #now: (Lookup & { readonly revision: number }) | undefined
  /** The tombstones that were in force from one index to another. */
  #past: (Lookup & { readonly revision: number; readonly to: LogIndex }) | undefined

  constructor({ platform }: { readonly platform: Pick<Platform, 'decodeUtf8'> }) {
    super(purgesTable)
    this.#platform = platform
  }

  /** 0: never purged. @param atIndex ignore purges that were logged after it */
  upTo(topic: string | undefined, atIndex: LogIndex = Infinity): Timestamp {
    if (this.rows.size === 0) return 0
    let bound = 0
    for (const [, { before, index }] of this.#lookupAt(atIndex).tree.matchedBy(topic ?? broadcastFilter))
      if (index <= atIndex && before > bound) bound = before
    return bound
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

  #lookupAt(index: LogIndex): Lookup {
    const { revision } = this
    if (this.#now?.revision !== revision) this.#now = { ...lookupOf(this.rows), revision }
    if (index >= this.#now.indexes.at(-1)!) return this.#now
    // A later purge may have replaced a tombstone that was in force then.
    const past = this.#past
    if (past?.revision === revision && index <= past.to && index >= (past.indexes.at(-1) ?? 0)) return past
    const to = this.firstChangeAfter(index) - 1
    const lookup = lookupOf(this.rowsAt(index))
    this.#past = { tree: lookup.tree, indexes: lookup.indexes.filter((each) => each <= index), revision, to }
    return this.#past
  }
}

function lookupOf(rows: ReadonlyMap<string, Tombstone>): Lookup {
  const tree: Lookup['tree'] = new TopicTree()
  for (const row of rows) tree.set(row[0], row)
  return { tree, indexes: Array.from(rows.values(), ({ index }) => index).sort((a, b) => a - b) }
}
