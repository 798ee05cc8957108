/** The `LogStore` of a data folder: the `log` table as of the last checkpoint. */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { countOf, MalformedBytes } from '@jwp/protocol'
import { entryCountOf, uniformFrom, uniformStart, unpackMixedLog } from '@jwp/protocol/internal'
import type { LogStore, StoredBlock } from '@jwp/server/core'
import type { LogBlocks } from './log-blocks.js'
import { DamagedData, decodeBlock, uncheckedBlock } from '../records/record.js'
import type { Tables } from './tables.js'

/** Read-ahead of a sequential reader: about 1 MiB. */
const prefetchBlocks = 32

export class DiskLogStore implements LogStore {
  readonly #table: Tables['log']
  readonly #blocks: LogBlocks
  #prefetching: Promise<void> | undefined
  /** The range of log indexes in which a read needs no new read-ahead, because the last one covers it. */
  #prefetched: readonly [LogIndex, LogIndex] = [0, 0]

  constructor(tables: Pick<Tables, 'log'>, blocks: LogBlocks) {
    this.#table = tables.log
    this.#blocks = blocks
  }

  get first(): LogIndex {
    return this.#blocks.checkpoint.base + 1
  }

  get last(): LogIndex {
    return this.#blocks.checkpoint.end
  }

  get changeNumber(): number {
    return this.#blocks.checkpoint.changeNumber
  }

  /** @throws DamagedData */
  read(index: LogIndex, isSparse = false): StoredBlock {
    if (!isSparse) return this.#block(index, (key) => this.#table.get(key))
    const block = this.#block(index, this.#borrow)
    let { first } = block
    const run = block.runs.find(({ count }) => (first += count) > index)!
    const start = uniformStart(run, index - first + run.count)
    return { first: first - run.count + start, runs: [uniformFrom(run, start).copy()] }
  }

  /** @param isVerified skip the checksums, which were already verified. @throws DamagedData */
  *scan(isVerified = false): Generator<LogRun> {
    // Copy each block out of LMDB's shared read buffer, which is overwritten if the caller reads other entries during
    // the scan.
    let memory = Buffer.alloc(0)
    const recordAt = (key: LogIndex): Buffer | undefined => {
      const record = this.#borrow(key)
      if (record !== undefined && record.length > memory.length)
        memory = Buffer.allocUnsafeSlow(2 * record.length)
      return record && memory.subarray(0, record.copy(memory))
    }
    for (let index = this.first; index <= this.last;) {
      const { runs } = this.#block(index, recordAt, isVerified)
      index += countOf(runs)
      yield* runs
    }
  }

  /** Checks that the blocks are intact and leave no gap, without unpacking them. @throws DamagedData */
  verify(): void {
    for (let index = this.first; index <= this.last;) {
      const [key = Infinity, nextKey = Infinity] = this.#blocks.keysFrom(index, 2)
      const record = key <= index ? this.#borrow(key) : undefined
      const end = record === undefined ? 0 : key + entryCountOf(contentOf(record, key))
      if (end <= index) throw new DamagedData(`log entry ${index} is missing`)
      index = Math.min(end, nextKey)
    }
  }

  /** Reads into LMDB's reusable buffer, since allocation would dominate the time. */
  readonly #borrow = (key: LogIndex): Buffer | undefined => {
    const record = this.#table.getBinaryFast(key)
    // lmdb returns a large shared buffer with an overridden `length` property. Make a real view of that length.
    return record && Buffer.from(record.buffer, record.byteOffset, record.length)
  }

  #block(index: LogIndex, recordAt: (key: LogIndex) => Buffer | undefined, isVerified = false): StoredBlock {
    const [key = Infinity, nextKey = Infinity] = this.#blocks.keysFrom(index, 2)
    const first = Math.max(key, this.first)
    const last = Math.min(nextKey - 1, this.last)
    const runs: LogRun[] = []
    let at = key
    for (const run of first <= index ? runsIn(recordAt(key), key, isVerified) : []) {
      const from = Math.max(0, first - at)
      const to = Math.min(run.count, last - at + 1)
      if (from < to) runs.push(run.slice(from, to))
      at += run.count
    }
    if (index < first || index >= first + countOf(runs))
      throw new DamagedData(`log entry ${index} is missing`)
    return { first, runs }
  }

  /** Loads the following blocks into the page cache, off the event loop. */
  prefetch(index: LogIndex): void {
    if (this.#prefetching !== undefined || (this.#prefetched[0] <= index && index < this.#prefetched[1]))
      return
    const keys = this.#blocks.keysFrom(index, 1 + prefetchBlocks).slice(1)
    if (keys.length === 0) return
    this.#prefetched = [index, keys[keys.length >> 1]!]
    const end = (): undefined => (this.#prefetching = undefined)
    this.#prefetching = this.#table.prefetch(keys).then(end, end)
  }

  /** Waits for the read-ahead in progress. */
  async prefetched(): Promise<void> {
    await this.#prefetching
  }

  /** Every block in order, one at a time. @throws DamagedData */
  *blocks(): Generator<StoredBlock> {
    for (let index = this.first; index <= this.last;) {
      const block = this.read(index)
      yield block
      index = block.first + countOf(block.runs)
    }
  }
}

const contentOf = (record: Buffer, key: LogIndex): Buffer =>
  decodeBlock(record, `the block of log entries at ${key}`)

function runsIn(record: Buffer | undefined, key: LogIndex, isVerified: boolean): LogRun[] {
  try {
    return record === undefined
      ? []
      : unpackMixedLog(isVerified ? uncheckedBlock(record) : contentOf(record, key))
  } catch (error) {
    throw error instanceof MalformedBytes ? new DamagedData(error.message) : error
  }
}
