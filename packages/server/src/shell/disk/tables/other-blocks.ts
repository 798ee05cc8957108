/**
 * Stores the indexes of dropped non-activity entries, in one block per drop. The oldest blocks are removed beyond a
 * limit.
 */
import type { LogIndex } from '@jwp/protocol'
import { maxRememberedOthers } from '@jwp/protocol'
import { encodeRecord } from '../records/record.js'
import type { Tables } from './tables.js'

export class OtherBlocks {
  /** Each block's key and number of indexes, oldest first. */
  #blocks: (readonly [LogIndex, number])[]
  #count: number

  constructor(
    private readonly tables: Tables,
    blocks: readonly (readonly [LogIndex, number])[],
  ) {
    this.#blocks = [...blocks]
    this.#count = blocks.reduce((sum, [, count]) => sum + count, 0)
  }

  restart(): void {
    this.tables.digests.clear(this.tables.others)
    this.#blocks = []
    this.#count = 0
  }

  /**
   * Stores the indexes of the non-message entries that the log has just dropped.
   * @param index the last dropped log index, which increases with each call
   */
  append(index: LogIndex, others: readonly LogIndex[]): void {
    if (others.length === 0) return
    this.tables.digests.put(this.tables.others, index, encodeRecord(others))
    this.#blocks.push([index, others.length])
    this.#count += others.length
    // Remove whole old blocks to bound the table's size. The indexes are trimmed to exactly `maxRememberedOthers` when
    // they are loaded.
    while (this.#count - this.#blocks[0]![1] >= maxRememberedOthers) {
      const [oldest, count] = this.#blocks.shift()!
      this.#count -= count
      this.tables.digests.remove(this.tables.others, oldest)
    }
  }
}
