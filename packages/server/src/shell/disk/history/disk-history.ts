/** The history of a server with `--data`: contents in segment files, indexes in LMDB. */
import type { Epoch, LogIndex, Timestamp } from '@jwp/protocol'
import type { Chunk, HistoryStore, HistoryWrite, TopicRecord } from '@jwp/server/core'
import { crc32 } from '../checksum.js'
import { measureDisk } from '../disk-space.js'
import { describeTrouble } from '../disk-trouble.js'
import { DamagedData } from '../record.js'
import { ChunkIndex, factRow, topicRow } from './chunk-index.js'
import { ChunkWriter, type Addition } from './chunk-writer.js'
import { currentMoment, downtimeBetween, type Moment } from './downtime.js'
import { partsOf, type HistoryCopy } from './history-copy.js'
import type { IndexTables } from './index-tables.js'
import type { Location } from './rows.js'
import { SegmentFiles, segmentsIn } from './segment-files.js'
import { Upkeep } from './upkeep.js'

export interface DiskHistoryOptions {
  readonly folder: string
  readonly sync: boolean
  /** A segment is closed by the write that takes it past this size. By default, it depends on the disk space. */
  readonly segmentBytes?: number
  /** The time from `start` to the first scrub. */
  readonly scrubDelayMs?: number
}

export interface HistoryListener {
  readonly onDamaged: (chunks: readonly Chunk[]) => void
  readonly warn: (info: string) => void
}

/**
 * The size of a segment file, as a fraction of the available space. It is small, so that evicting old messages usually
 * empties whole files, which then need no compaction.
 */
const segmentShare = 1 / 32
const minSegmentBytes = 1_048_576
const maxSegmentBytes = 33_554_432
/** With this much free space, no write waits for compaction. */
const ampleFreeBytes = 67_108_864

const compactionPauseMs = 10
const idlePauseMs = 1_000
const retryPauseMs = 10_000
const scrubBytesPerMs = 4_096
const leastScrubPauseMs = 20
const scrubPassPauseMs = 86_400_000

export class DiskHistory implements HistoryStore {
  readonly downtimeMs: number
  readonly #options: DiskHistoryOptions
  readonly #tables: IndexTables
  readonly #index: ChunkIndex
  readonly #files: SegmentFiles
  readonly #writer: ChunkWriter
  readonly #upkeep: Upkeep
  /** The positions from which to check for lost chunks, in segment files that were missing or too short at start-up. */
  readonly #suspects: Location[] = []
  readonly #reportedSegments = new Set<number>()
  readonly #timers = new Set<NodeJS.Timeout>()
  readonly #copies = new Set<HistoryCopy>()
  #listener: HistoryListener | undefined
  #queue: Promise<unknown> = Promise.resolve()
  #freeBytes = Infinity
  #diskBytes: number | undefined
  #deadBytes = 0
  #isClosed = false

  private constructor(tables: IndexTables, options: DiskHistoryOptions) {
    this.#options = options
    this.#tables = tables
    this.#index = new ChunkIndex(tables)
    this.#files = new SegmentFiles(options.folder, options.sync)
    this.#writer = new ChunkWriter(this.#index, this.#files, () => options.segmentBytes ?? this.#segmentBytes)
    this.#upkeep = new Upkeep({
      index: this.#index,
      files: this.#files,
      writer: this.#writer,
      measureFreeBytes: () => this.#measure().then(() => this.#freeBytes),
      onDamaged: (segment, chunks) => {
        this.#warnOfDamage(segment)
        if (!this.#isClosed) this.#listener?.onDamaged(chunks)
      },
    })
    const written = this.#index.fact('written') as Moment | undefined
    this.downtimeMs = written === undefined ? 0 : downtimeBetween(written, currentMoment())
  }

  /** Opens the history, and truncates uncommitted bytes that a crash has left. Reads no segment. */
  static async recover(tables: IndexTables, options: DiskHistoryOptions): Promise<DiskHistory> {
    const history = new DiskHistory(tables, options)
    const files = history.#files
    const { sizes } = history.#writer
    await Promise.all(
      [...new Set([...sizes.keys(), ...segmentsIn(options.folder)])].map(async (segment) => {
        const committed = sizes.get(segment)?.length ?? 0
        const length = await files.lengthOf(segment)
        if (length < committed) history.#suspects.push({ segment, offset: 0 })
        else if (length > committed || committed === 0) await files.truncate(segment, committed)
      }),
    )
    await history.#measure()
    return history
  }

  /** Starts compaction, erasure and scrubbing. */
  start(listener: HistoryListener): void {
    this.#listener = listener
    const upkeep = this.#upkeep
    this.#repeat('compact', 0, async () => {
      await this.#measure()
      // Do not compact during a backup: it pins the old segments, so compaction would only use more space.
      if (this.#copies.size > 0) return idlePauseMs
      // Normally, compact only segments that are less than half live. If removed chunks take more space than the disk
      // has free, compact fuller ones too, since `spareBytes` has reported that space as available.
      const liveShare = this.#deadBytes > this.#freeBytes ? 0.95 : 0.5
      return (await upkeep.compact(liveShare)) ? compactionPauseMs : idlePauseMs
    })
    this.#repeat('erase removed messages from', 0, async () =>
      (await this.#writer.erase()) ? 0 : idlePauseMs,
    )
    this.#repeat('verify', 0, async () => {
      const [suspect] = this.#suspects
      if (suspect === undefined) return undefined
      const next = await upkeep.verify(suspect)
      this.#suspects.splice(0, 1, ...(next === undefined ? [] : [next]))
      return 0
    })
    this.#repeat('scrub', this.#options.scrubDelayMs ?? 60_000, async () => {
      const bytes = await upkeep.scrub()
      return bytes === undefined ? scrubPassPauseMs : Math.max(leastScrubPauseMs, bytes / scrubBytesPerMs)
    })
  }

  get spareBytes(): number {
    return this.#freeBytes + this.#deadBytes
  }

  get diskBytes(): number | undefined {
    return this.#diskBytes
  }

  state(): unknown {
    return this.#index.fact('state')
  }

  topics(): Iterable<readonly [string, TopicRecord]> {
    return this.#index.topics()
  }

  ofTopic(topic: string, timestamp: Timestamp, isBackward = false): Iterable<Chunk> {
    return this.#index.ofTopic(topic, timestamp, isBackward)
  }

  ofEpoch(epoch: Epoch, to: LogIndex, isBackward = false): Iterable<Chunk> {
    return this.#index.ofEpoch(epoch, to, isBackward)
  }

  read(chunk: Chunk): Uint8Array | 'damaged' | 'removed' {
    const stored = this.#index.find(chunk)
    if (stored === undefined) {
      // The lookup also fails if the chunk's key is corrupt. Scan the index at that position, which throws in that
      // case.
      this.#index.ofTopic(chunk.topic, chunk.lastTimestamp, false).next()
      return 'removed'
    }
    const content = this.#files.readSync(stored, stored.chunk.length)
    if (content !== undefined && crc32(content) === stored.checksum) return content
    this.#warnOfDamage(stored.segment)
    return 'damaged'
  }

  /** Atomic. A rejected write changes nothing, and later writes may succeed. */
  async write({
    remove,
    add,
    topics,
    state,
  }: Omit<HistoryWrite, 'add'> & { add: readonly Addition[] }): Promise<void> {
    if (this.#isClosed) throw new Error('the history is closed')
    const rows = topics.map(([topic, record]) => topicRow(topic, record))
    rows.push(factRow('state', state), factRow('written', currentMoment()))
    await this.#enqueue(async () => {
      if (add.length > 0) await this.#reclaimFor(add.reduce((sum, [{ length }]) => sum + length, 0))
      await this.#writer.write(remove, add, rows)
      await this.#measure()
    })
  }

  /** Compacts segments if the disk is nearly full. */
  reclaim(): Promise<void> {
    return this.#enqueue(() => this.#reclaimFor(0))
  }

  /** A point-in-time copy for a backup, or undefined if there are no chunks. */
  copy(): HistoryCopy | undefined {
    const tables = this.#tables.snapshot()
    const index = new ChunkIndex(tables)
    const releaseFiles = this.#writer.hold()
    const copy: HistoryCopy = {
      parts: partsOf(index, this.#files),
      close: () => {
        if (!this.#copies.delete(copy)) return
        tables.release()
        releaseFiles()
        void this.#enqueue(() => this.#writer.freeHeld())
      },
    }
    this.#copies.add(copy)
    if (index.all().next().done !== true) return copy
    copy.close()
    return undefined
  }

  /** Waits for the writes in progress. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const timer of this.#timers) clearTimeout(timer)
    for (const copy of this.#copies) copy.close()
    await this.#queue
    this.#files.close()
    await this.#tables.root.close()
  }

  #enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(task)
    this.#queue = result.catch(() => undefined)
    return result
  }

  /**
   * Repeats a background task, never concurrently with a write. `step` returns the delay until its next run in
   * milliseconds, or undefined to stop.
   */
  #repeat(verb: string, pauseMs: number | undefined, step: () => Promise<number | undefined>): void {
    if (this.#isClosed || pauseMs === undefined) return
    const timer = setTimeout(() => {
      this.#timers.delete(timer)
      void this.#enqueue(step)
        .catch((error: unknown) => {
          if (error instanceof DamagedData) this.#tables.onDamage(error)
          else
            this.#listener?.warn(
              `cannot ${verb} the history in ${this.#options.folder}: ${describeTrouble(error)}`,
            )
          return retryPauseMs
        })
        .then((nextMs) => {
          this.#repeat(verb, nextMs, step)
        })
    }, pauseMs).unref()
    this.#timers.add(timer)
  }

  /**
   * Compacts segments before a write of this size, if the disk is nearly full. `spareBytes` reports the space of
   * removed chunks as available, but the log cannot use it until it is reclaimed. So this continues until two thirds of
   * `spareBytes` are really free.
   */
  async #reclaimFor(bytes: number): Promise<void> {
    while (this.#deadBytes > 0 && this.#freeBytes - bytes < Math.min(2 * this.#deadBytes, ampleFreeBytes)) {
      if (this.#copies.size > 0) {
        this.#listener?.warn(
          'aborted a backup that kept a nearly full disk from freeing space: free up space, or back up another server',
        )
        for (const copy of this.#copies) copy.close()
        await this.#writer.freeHeld()
      } else if (!(await this.#upkeep.compact(1))) return
      await this.#measure()
    }
  }

  get #segmentBytes(): number {
    let available = this.#freeBytes
    for (const { length } of this.#writer.sizes.values()) available += length
    return Math.min(maxSegmentBytes, Math.max(minSegmentBytes, available * segmentShare))
  }

  async #measure(): Promise<void> {
    const space = await measureDisk(this.#options.folder)
    if (space !== undefined) [this.#freeBytes, this.#diskBytes] = [space.freeBytes, space.bytes]
    this.#deadBytes = this.#writer.deadBytes
  }

  #warnOfDamage(segment: number): void {
    if (this.#listener === undefined || this.#reportedSegments.has(segment)) return
    this.#reportedSegments.add(segment)
    this.#listener.warn(
      `the history file ${this.#files.pathOf(segment)} is corrupt, truncated or missing: the affected messages will be copied from other servers that have them`,
    )
  }
}
