/** The messages that have left the log. Changes are staged here, and go to the store as one write. */
import type { LogIndex, LossStatus, Timestamp } from '@jwp/protocol'
import type { LogView } from '../../../replication/services.js'
import { decodeSlices, type LooseChunk, type Slice } from './chunks.js'
import { Damage, type DamageRow } from '../loss/damage.js'
import { ExpiryMarks, type ExpiryMarkRows, type NamedLosses } from '../loss/expiry-marks.js'
import { MessageAges, type AgeMark } from './message-ages.js'
import { union, within, without, type Range } from './ranges.js'
import { RecentBatches } from '../reading/recent-batches.js'
import type { PolicyTable } from '../eviction/rules.js'
import { Skips, type Skip, type SkipOrigin, type SkipTopics } from '../loss/skips.js'
import type { Batch, Chunk, HistoryStore, HistoryWrite } from './store.js'
import { TopicRows } from './topic-rows.js'

export interface ArchiveState {
  readonly coverage: readonly Range[]
  readonly skips: readonly Skip[]
  readonly forgotten: ExpiryMarkRows
  /** Loss positions by durable filter. Absent in state that older releases wrote. */
  readonly tracked?: ExpiryMarkRows
  readonly skipOrigins?: readonly SkipOrigin[]
  readonly skipTopics?: readonly SkipTopics[]
  readonly byName?: NamedLosses
  readonly damage?: readonly DamageRow[]
  /** The loss counts, stored so that operators still see them after a restart. */
  readonly losses?: readonly LossStatus[]
  readonly untracked: Timestamp
  readonly ages: readonly AgeMark[]
}

/** Thrown when a scan meets a damaged chunk, whose range then counts as missing from the archive. */
export class DamagedChunk extends Error {}

export class Archive {
  readonly topics: TopicRows
  readonly forgotten: ExpiryMarks
  readonly ages = new MessageAges()
  readonly damage = new Damage()
  readonly skips = new Skips()
  /**
   * Up to this timestamp, messages that a policy should have kept may have been removed without a per-topic loss
   * record.
   */
  untracked: Timestamp = 0
  readonly recent = new RecentBatches()
  #revision = 0
  /**
   * The write in progress removes messages that ACLs or bans rejected when a partition healed. Until it ends, the store
   * still has them.
   */
  isScreening = false
  /** The pending or running write includes history copied from another server. */
  isImporting = false
  /** Counts the completed writes of history copied from other servers, and the replacements of the store. */
  imports = 0
  /** The ranges found to be damaged since the server started. */
  damagedRanges: readonly Range[] = []
  /** The loss counts that were stored before the last restart. */
  readonly earlierLosses: readonly LossStatus[] = []
  /** The ranges that were archived, whatever has been removed from them since. Replaced on each change. */
  #coverage: readonly Range[] = []
  #staged: { add: HistoryWrite['add'][number][]; remove: Chunk[]; ranges: Range[] } | undefined
  /** The ranges of the write in progress. */
  #writing: readonly Range[] | undefined
  /** The write in progress changes existing history, rather than only appending. */
  #isRewriting = false
  /** How many messages the pending or running write removes from each chunk that it rewrites. */
  readonly #trimmed = new Map<string, number>()

  constructor(
    readonly store: HistoryStore,
    policies: Pick<PolicyTable, 'all' | 'covering' | 'of'>,
    private readonly onDamaged: (range: Range) => void = () => undefined,
  ) {
    this.topics = new TopicRows(store.topics())
    this.forgotten = new ExpiryMarks(policies)
    const state = store.state() as ArchiveState | undefined
    if (state === undefined) return
    this.#coverage = state.coverage
    this.skips.add(state.skips, state.skipOrigins, state.skipTopics)
    this.untracked = state.untracked
    this.earlierLosses = state.losses ?? []
    this.damage.rows = state.damage ?? []
    this.forgotten.merge(state.forgotten, state.tracked, undefined, state.byName)
    this.ages.add(state.ages, store.downtimeMs)
  }

  /** Changes whenever the chunks or the coverage do, except by appending to the end. */
  get revision(): number {
    return this.#revision
  }

  set revision(next: number) {
    this.#revision = next
    this.recent.clear()
  }

  get coverage(): readonly Range[] {
    return this.#coverage
  }

  /**
   * The log index up to which messages are archived or being written, and so are included in the totals in `topics`.
   * With a disk, the log may still hold them too, so callers use this to avoid counting them twice.
   */
  endIn(log: Pick<LogView, 'base' | 'epochAt'>): LogIndex {
    let end = log.base
    for (const { epoch, to } of this.#coverage.concat(this.#writing ?? []))
      if (to > end && log.epochAt(to) === epoch) end = to
    return end
  }

  /** Whether a write is in progress or the store is lost. No chunk may be added or deleted while this is true. */
  get isWriting(): boolean {
    return this.#writing !== undefined || this.store.isLost === true
  }

  get hasChanged(): boolean {
    return this.#staged !== undefined || this.topics.hasChanged
  }

  get state(): ArchiveState {
    const { coverage, skips, untracked } = this
    const { rows: forgotten, tracked, byName } = this.forgotten
    return {
      coverage,
      skips: skips.rows,
      skipOrigins: skips.origins,
      skipTopics: skips.topics,
      untracked,
      forgotten,
      tracked,
      byName,
      damage: this.damage.rows,
      ages: this.ages.marks,
    }
  }

  /**
   * Adds a range that the archive does not cover yet, replacing any chunks left over from damage.
   * @param chunks the messages to keep
   */
  add(range: Range, chunks: readonly LooseChunk[]): void {
    const { epoch, from, to } = range
    this.damage.forget(range)
    for (const chunk of this.store.ofEpoch(epoch, from + 1)) {
      if (chunk.batch.from >= to) break
      if (!this.#stage.ranges.some((other) => overlaps(chunk.batch, other))) this.delete(chunk)
    }
    let [firstTimestamp, lastTimestamp] = [Infinity, 0]
    for (const [chunk] of chunks) {
      firstTimestamp = Math.min(firstTimestamp, chunk.firstTimestamp)
      lastTimestamp = Math.max(lastTimestamp, chunk.lastTimestamp)
    }
    const batch: Batch = { epoch, from, to, firstTimestamp, lastTimestamp }
    for (const [loose, content, reliability] of chunks) {
      const chunk = { ...loose, batch }
      this.#stage.add.push([chunk, content])
      this.topics.added(chunk)
      this.topics.classify(chunk, reliability)
    }
    this.#stage.ranges.push(range)
  }

  delete(chunk: Chunk): void {
    this.#stage.remove.push(chunk)
    this.topics.deleted(chunk)
  }

  /** Replaces a chunk by some of its messages. */
  rewrite(chunk: Chunk, [loose, content]: LooseChunk): void {
    const rest = { ...loose, batch: chunk.batch }
    this.delete(chunk)
    this.#stage.add.push([rest, content])
    this.topics.added(rest)
    this.#trimmed.set(keyOf(chunk), chunk.count - rest.count)
  }

  /** How many of this chunk's messages `topics` no longer counts. The store lists them until the write ends. */
  trimmedFrom(chunk: Chunk): number {
    return this.#trimmed.size === 0 ? 0 : (this.#trimmed.get(keyOf(chunk)) ?? 0)
  }

  /**
   * Reads a chunk's messages. Returns none if it was removed or is already known to be damaged.
   * @throws DamagedChunk on newly discovered damage
   */
  read(chunk: Chunk): readonly Slice[] {
    const content = this.readEncoded(chunk)
    return content === undefined ? [] : decodeSlices(content)
  }

  /**
   * Reads a chunk's bytes. Returns undefined if it was removed or is already known to be damaged.
   * @throws DamagedChunk on newly discovered damage
   */
  readEncoded(chunk: Chunk): Uint8Array | undefined {
    const content = this.store.read(chunk)
    if (content === 'damaged' && this.damaged(chunk)) throw new DamagedChunk()
    return typeof content === 'string' ? undefined : content
  }

  /**
   * Marks the chunk's batch as missing, so that it is fetched again. @returns whether the damage is newly discovered
   */
  damaged(chunk: Chunk): boolean {
    const { epoch, from, to, firstTimestamp, lastTimestamp } = chunk.batch
    const range = { epoch, from, to, fromTimestamp: firstTimestamp - 1, toTimestamp: lastTimestamp }
    const covered = within([range], this.#coverage)
    if (!this.damage.add(chunk, covered)) return false
    this.#staged ??= this.#stage
    this.revision++
    if (covered.length === 0) return true
    this.#coverage = without(this.#coverage, [range])
    this.damagedRanges = union(without(this.damagedRanges, this.#coverage), [range])
    this.onDamaged(range)
    return true
  }

  /** The store has been replaced by a repaired or an empty one. What it does not cover is fetched again. */
  emptied(): void {
    this.topics.clear()
    this.topics.load(this.store.topics())
    this.#coverage = (this.store.state() as ArchiveState | undefined)?.coverage ?? []
    this.damage.rows = []
    this.imports++
    this.#staged = { add: [], remove: [], ranges: [] }
    this.#writing = undefined
    this.#trimmed.clear()
    this.revision++
  }

  /** @throws DamagedChunk if the reads so far may have been incomplete */
  assertIntact(): void {
    if (this.store.isLost === true) throw new DamagedChunk()
  }

  /** Begins a write, which `written` ends. */
  takeWrite(losses: readonly LossStatus[] = []): HistoryWrite {
    const { add, remove, ranges } = this.#stage
    this.#staged = undefined
    this.#writing = ranges
    this.#isRewriting =
      remove.length > 0 || ranges.some(({ from }) => this.#coverage.some(({ to }) => to > from))
    if (this.#isRewriting) this.revision++
    const state = { ...this.state, coverage: union(this.#coverage, ranges), losses }
    return { remove, add, topics: this.topics.takeChanges(), state }
  }

  written(): void {
    if (this.#writing?.length) this.#coverage = union(this.#coverage, this.#writing)
    // A scan that was opened during the write may have lost its place in the store.
    if (this.#isRewriting) this.revision++
    this.#writing = undefined
    this.#trimmed.clear()
    this.isScreening = false
    if (this.isImporting) this.imports++
    this.isImporting = false
  }

  get #stage(): { add: HistoryWrite['add'][number][]; remove: Chunk[]; ranges: Range[] } {
    return (this.#staged ??= { add: [], remove: [], ranges: [] })
  }
}

const keyOf = ({ batch, first, count, topic }: Chunk): string => `${batch.epoch} ${first} ${count} ${topic}`

const overlaps = (batch: Batch, { epoch, from, to }: Range): boolean =>
  batch.epoch === epoch && batch.from < to && from < batch.to
