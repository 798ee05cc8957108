/** Fills a store from chunks: those of a backup, or of format 1. */
import { MalformedBytes } from '@jwp/protocol'
import type { FileWrite, HistoryFiles, Moment } from '../segments/files.js'
import type { Damaged } from '../segments/segment.js'
import { SegmentStore } from '../segments/segment-store.js'
import { decodeSlices, inLogOrder, type Slice } from '../values/chunks.js'
import type { Range } from '../values/ranges.js'
import type { FormerChunks } from './former-chunks.js'
import { emptyState, withDamage, type HistoryState } from './state.js'
import type { Chunk, TopicRecord } from '../values/chunk-store.js'
import { TopicRows } from './topic-rows.js'

/** A chunk with its content, which is undefined if it is damaged. */
export type ImportedChunk = readonly [Chunk, content: Uint8Array | undefined]

interface Progress {
  readonly batches: number
  readonly damage: readonly Damaged[]
}

/** With more damaged chunks than this, the whole batch counts as missing. */
const maxDamaged = 16

export const isSameBatch = ({ batch: one }: Chunk, { batch: other }: Chunk): boolean =>
  one.to === other.to && one.epoch === other.epoch

/** Groups chunks that come in any order into batches, in log order. */
export function inBatches<Item extends readonly [Chunk, ...unknown[]]>(items: readonly Item[]): Item[][] {
  const batches: Item[][] = []
  const sorted = items.toSorted(
    ([{ batch: a }], [{ batch: b }]) => a.to - b.to || Number(a.epoch > b.epoch) - Number(a.epoch < b.epoch),
  )
  for (const item of sorted)
    if (batches.length > 0 && isSameBatch(batches.at(-1)![0]![0], item[0])) batches.at(-1)!.push(item)
    else batches.push([item])
  return batches
}

/** Each write records the progress, so an import that is opened on the same files continues after the last one. */
export class ChunkImport {
  /** The number of batches that have been added. */
  batches: number
  /** An earlier import into these files has finished. */
  readonly isFinished: boolean
  readonly #topics = new TopicRows()
  readonly #store: SegmentStore
  #damage: readonly Damaged[]

  /** @throws UnusableManifest */
  constructor(files: HistoryFiles) {
    this.#store = new SegmentStore(files, this.#topics)
    const state = this.#store.stored?.state as { importing?: Progress } | undefined
    this.isFinished = state !== undefined && state.importing === undefined
    this.batches = state?.importing?.batches ?? 0
    this.#damage = state?.importing?.damage ?? []
  }

  /** The size of the messages so far, with their indexes. */
  get bytes(): number {
    return this.#topics.bytes
  }

  /** Adds all chunks of one batch. */
  add(chunks: readonly ImportedChunk[]): void {
    const { epoch, from, to, firstTimestamp, lastTimestamp } = chunks[0]![0].batch
    const decoded = chunks.map(([, content]) => content && tryDecode(content))
    const slices = inLogOrder(decoded.flatMap((each) => each ?? []))
    const damaged = chunks.filter((_, k) => decoded[k] === undefined).map(([chunk]) => chunk)
    const whole = { epoch, from, to, fromTimestamp: firstTimestamp - 1, toTimestamp: lastTimestamp }
    if (slices === undefined || damaged.length > maxDamaged)
      this.#damage = [...this.#damage, { range: whole, topics: undefined }]
    else if (damaged.length > 0)
      this.#damage = [...this.#damage, ...damaged.map((it) => ({ range: rangeOf(it), topics: [it.topic] }))]
    this.#store.segments.add(slices ?? [], 'log')
    this.batches++
  }

  /** Begins a write, which `written` ends. */
  takeWrite(): FileWrite {
    this.#sealAll()
    const importing: Progress = { batches: this.batches, damage: this.#takeDamage() }
    return this.#store.takeWrite({ ...emptyState, importing })
  }

  written(): void {
    this.#store.written()
  }

  /**
   * Begins the last write.
   * @param moment when the state was current; default: now
   * @param formerChunks lets the server find what the release that wrote the chunks had expired by size
   */
  finish(
    records: Iterable<readonly [string, TopicRecord]>,
    state: unknown,
    moment?: Moment,
    formerChunks?: FormerChunks,
  ): FileWrite {
    this.#topics.adopt(records)
    this.#sealAll()
    const final = withDamage((state as HistoryState | undefined) ?? emptyState, this.#takeDamage())
    const ends = formerChunks === undefined ? { ends: { index: 0, upTo: [] } } : { formerChunks }
    return this.#store.takeWrite(final.ends === undefined ? { ...final, ...ends } : final, moment, true)
  }

  /** Includes what the store has lost of an earlier, interrupted import. */
  #takeDamage(): readonly Damaged[] {
    const found = this.#store.segments.damage.splice(0)
    return found.length === 0 ? this.#damage : (this.#damage = [...this.#damage, ...found])
  }

  #sealAll(): void {
    while (this.#store.seal());
  }
}

const rangeOf = ({ batch, first, last, firstTimestamp, lastTimestamp }: Chunk): Range => ({
  epoch: batch.epoch,
  from: first - 1,
  to: last,
  fromTimestamp: firstTimestamp - 1,
  toTimestamp: lastTimestamp,
})

function tryDecode(content: Uint8Array): Slice[] | undefined {
  try {
    return decodeSlices(content)
  } catch (error) {
    if (error instanceof MalformedBytes || error instanceof RangeError) return undefined
    throw error
  }
}
