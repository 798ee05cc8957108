/** When retained messages were cleared, so that a merge can tell whether a clear or a concurrent value is newer. */
import { count, record, type LogIndex, type Timestamp } from '@jwp/protocol'
import { KeyedTable, keyedTable } from '../keyed-table.js'

export interface Clear {
  readonly timestamp: Timestamp
  readonly index: LogIndex
}

export const clearsTable = keyedTable<Clear>('retained-clears', record({ timestamp: count, index: count }))

/** The newest clears are always kept. Older ones are dropped in batches. */
const keptClears = 10_000
const spareClears = 1_000

/** Rows by topic. */
export class RetainedClears extends KeyedTable<Clear> {
  readonly #level: { readonly inLog: number }

  constructor({ networkLevel }: { readonly networkLevel: { readonly inLog: number } }) {
    super(clearsTable)
    this.#level = networkLevel
  }

  apply(): void {
    // The retained table reports its changes.
  }

  cleared(index: LogIndex, topic: string, timestamp: Timestamp): void {
    if (this.#level.inLog < 3) return
    this.put(index, topic, { timestamp, index })
    if (this.rows.size <= keptClears + spareClears) return
    const oldestFirst = [...this.rows].sort(([, a], [, b]) => a.index - b.index)
    for (const [old] of oldestFirst.slice(0, -keptClears)) this.put(index, old, undefined)
  }

  replaced(index: LogIndex, topic: string): void {
    if (this.rows.has(topic)) this.put(index, topic, undefined)
  }
}
