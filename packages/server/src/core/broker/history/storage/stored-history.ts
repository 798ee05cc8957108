/** The messages that have left the log, and the records of what is missing. Changes go to the store as one write. */
import type { LogIndex, LossStatus, Timestamp } from '@jwp/protocol'
import type { LogView } from '../../../replication/services.js'
import type { Policies } from '../../retention/policies.js'
import { Damage } from '../loss/damage.js'
import { ExpiryMarks } from '../loss/expiry-marks.js'
import { Skips } from '../loss/skips.js'
import type { FileWrite, HistoryFiles } from '../segments/files.js'
import { readStretches, seriesByTime } from '../segments/lookups.js'
import { RecentMatches } from '../segments/matches.js'
import type { ClassifiedSlice } from '../segments/record.js'
import type { Source } from '../segments/segment.js'
import { SegmentStore } from '../segments/segment-store.js'
import type { Series } from '../segments/series.js'
import { exportChunks, type HistoryCopy } from './chunk-export.js'
import type { Slice } from '../values/chunks.js'
import { MessageAges } from '../values/message-ages.js'
import { union, within, without, type Range } from '../values/ranges.js'
import type { FormerChunks } from './former-chunks.js'
import type { HistoryState } from './state.js'
import { TopicRows } from './topic-rows.js'

/** Thrown when a scan has met damage, or its messages have moved. It must be opened again. */
export class ScanInterrupted extends Error {}

/** The boundaries of byte limits, which `PolicyEnds` maintains. */
interface Ends {
  /** They allow for the policy changes and purges up to this index. */
  index: LogIndex
  /** By filter. */
  readonly upTo: Map<string, Timestamp>
  /** Set while the boundaries of the release that wrote the history have yet to be found. */
  former: { readonly chunks: FormerChunks | undefined } | undefined
}

export class StoredHistory {
  readonly topics = new TopicRows()
  readonly forgotten: ExpiryMarks
  /** Those losses in `forgotten` whose messages had not expired. Only they can be a gap in a topic's history. */
  readonly missed: ExpiryMarks
  readonly ages = new MessageAges()
  readonly damage: Damage
  readonly skips = new Skips()
  readonly ends: Ends = { index: 0, upTo: new Map(), former: undefined }
  readonly store: SegmentStore
  readonly matches = new RecentMatches()
  /** A lower bound of the time between the previous process's last write and the opening of the store. */
  readonly downtimeMs: number
  /** The write in progress removes messages that ACLs or bans rejected when a partition healed. */
  isScreening = false
  /** The pending or running write includes history copied from another server. */
  isImporting = false
  /** Changes when history from other servers becomes readable, and again when it is written. */
  imports = 0
  /** The ranges found to be damaged since the server started. */
  damagedRanges: readonly Range[] = []
  /** The loss counts that were stored before the last restart. */
  readonly earlierLosses: readonly LossStatus[]
  /** The ranges that were stored, whatever has been removed from them since. Replaced on each change. */
  #coverage: readonly Range[]
  /** The ranges for the next write. Undefined if the coverage has not changed since the last. */
  #staged: Range[] | undefined
  /** The ranges of the write in progress. */
  #writing: readonly Range[] | undefined
  #changes = 0
  #interruptions = 0

  constructor(
    readonly files: HistoryFiles,
    policies: Pick<Policies, 'all' | 'covering' | 'of'>,
    private readonly warn: (info: string) => void = () => undefined,
    onDamage: () => void = () => undefined,
  ) {
    this.store = new SegmentStore(files, this.topics)
    this.store.segments.onDamage = onDamage
    const { stored } = this.store
    const state = stored?.state as HistoryState | undefined
    this.downtimeMs = stored === undefined ? 0 : files.downtimeSince(stored.moment)
    this.missed = new ExpiryMarks(policies)
    this.forgotten = new ExpiryMarks(policies, this.missed)
    this.damage = new Damage(state?.damage)
    this.#coverage = state?.coverage ?? []
    this.earlierLosses = state?.losses ?? []
    if (state === undefined) return
    this.skips.add(state.skips, state.skipOrigins, state.skipTopics)
    this.forgotten.merge(state.forgotten, state.tracked, undefined, state.byName)
    this.addMissed(state, Infinity)
    this.ages.add(state.ages, this.downtimeMs)
    const former = state.ends === undefined ? { chunks: state.formerChunks } : undefined
    this.ends = { index: state.ends?.index ?? 0, upTo: new Map(state.ends?.upTo), former }
  }

  /** The newest timestamp in `missed`, which is all that older releases know of it. */
  get untracked(): Timestamp {
    return this.missed.newest
  }

  /** Changes whenever the messages or the coverage do, except by appending to the end. */
  get revision(): number {
    return this.#changes + this.layout
  }

  /** Changes when open scans may miss messages: these have moved, or have proved damaged. */
  get layout(): number {
    this.noteFindings()
    return this.#interruptions + this.store.segments.extents.revision
  }

  get coverage(): readonly Range[] {
    this.noteFindings()
    return this.#coverage
  }

  /**
   * The log index up to which messages are stored or being written, and so are included in the totals in `topics`.
   * With a disk, the log may still hold them too, so callers use this to avoid counting them twice.
   */
  endIn(log: Pick<LogView, 'base' | 'epochAt'>): LogIndex {
    let end = log.base
    for (const { epoch, to } of this.#coverage.concat(this.#writing ?? []))
      if (to > end && log.epochAt(to) === epoch) end = to
    return end
  }

  /** Whether a write is in progress. No message may be added or removed while this is true. */
  get isWriting(): boolean {
    return this.#writing !== undefined
  }

  get hasChanged(): boolean {
    this.noteFindings()
    return this.#staged !== undefined || this.topics.hasChanged || this.store.hasChanged
  }

  get state(): HistoryState {
    const { coverage, skips, untracked } = this
    const { rows: forgotten, tracked, byName } = this.forgotten
    return {
      coverage,
      skips: skips.rows,
      skipOrigins: skips.origins,
      skipTopics: skips.topics,
      untracked,
      missed: untracked === 0 ? undefined : { rows: this.missed.rows, byName: this.missed.byName },
      forgotten,
      tracked,
      byName,
      damage: this.damage.rows,
      ages: this.ages.marks,
      ends: { index: this.ends.index, upTo: [...this.ends.upTo] },
    }
  }

  /** Merges stored or copied records into `missed`. In those of an older release, any removal may have been a loss. */
  addMissed(
    from: Pick<HistoryState, 'byName' | 'forgotten' | 'missed' | 'untracked'>,
    upTo: Timestamp,
  ): void {
    const timestamp = Math.min(from.untracked, upTo)
    const { rows, byName } = from.missed ?? { rows: from.forgotten, byName: from.byName }
    if (timestamp > 0) this.missed.merge(rows, [], { index: 0, timestamp }, byName)
    this.missed.newest = Math.max(this.missed.newest, timestamp)
  }

  /** Makes readers open their scans again. */
  revise(): void {
    this.#changes++
  }

  /**
   * Adds a range that the history does not cover yet, replacing any messages left over from damage.
   * @param slices the messages to keep, in log order
   */
  add(range: Range, slices: readonly ClassifiedSlice[], source: Source): void {
    this.damage.forget(range)
    this.store.segments.removeRange(range)
    this.store.segments.add(slices, source)
    ;(this.#staged ??= []).push(range)
  }

  remove({ topic, extent, stretches }: Series): void {
    const { segments } = this.store
    segments.remove(topic, segments.byId.get(extent.segment)!, stretches)
    this.revise()
  }

  /** A topic's messages between two timestamps, which are exclusive. It includes those of other sides of a partition. */
  seriesOf(
    topic: string,
    after: Timestamp = 0,
    before: Timestamp = Infinity,
    isBackward = false,
  ): Iterable<Series> {
    const row = this.topics.all.get(topic)
    if (row === undefined || row.count === 0) return []
    const bounds = [
      Math.max(after, row.oldestTimestamp - 1),
      Math.min(before, row.newestTimestamp + 1),
    ] as const
    return seriesByTime(this.store.segments, topic, bounds, isBackward)
  }

  /** Omits the messages that are damaged, whose range then counts as missing. */
  read({ extent, stretches }: Pick<Series, 'extent' | 'stretches'>): Slice[] {
    return readStretches(this.store.segments, extent, stretches)
  }

  /** @throws ScanInterrupted if a scan that began with this `layout` may have missed messages */
  assertUnchanged(layout: number): void {
    if (this.layout !== layout) throw new ScanInterrupted()
  }

  /** Passes on the store's warnings, and marks the damage that it has found as missing, so that it is fetched again. */
  noteFindings(): void {
    const { damage, warnings } = this.store.segments
    if (damage.length + warnings.length === 0) return
    for (const info of warnings.splice(0)) this.warn(info)
    for (const found of damage.splice(0)) {
      if (!this.damage.add(found, this.#coverage)) continue
      const { range } = found
      this.#staged ??= []
      this.#interruptions++
      if (within([range], this.#coverage).length === 0) continue
      this.#coverage = without(this.#coverage, [range])
      this.damagedRanges = union(without(this.damagedRanges, this.#coverage), [range])
      this.warn(`the history of log entries ${range.from + 1} to ${range.to} is damaged`)
    }
  }

  /** The history as of now, including the write in progress. Undefined if it has no messages. */
  copy(losses: readonly LossStatus[]): HistoryCopy | undefined {
    if (this.topics.count === 0) return undefined
    const coverage = union(this.coverage, this.#writing ?? [], this.#staged ?? [])
    return exportChunks(this.store, this.topics.records(), { ...this.state, coverage, losses })
  }

  /** Begins a write, which `written` ends. */
  takeWrite(losses: readonly LossStatus[] = []): FileWrite {
    // Files that end with the process have no manifest, which alone holds the state.
    const state = this.files.isVolatile === true ? { coverage: this.coverage } : this.state
    const ranges = (this.#writing = this.#staged ?? [])
    this.#staged = undefined
    if (this.#fillsHole) this.revise()
    return this.store.takeWrite({ ...state, coverage: union(state.coverage, ranges), losses })
  }

  written(): void {
    if (this.#fillsHole) this.revise()
    if (this.#writing?.length) this.#coverage = union(this.#coverage, this.#writing)
    this.store.written()
    this.#writing = undefined
    this.isScreening = false
    if (this.isImporting) this.imports++
    this.isImporting = false
  }

  /** The write in progress changes existing history, rather than only appending. */
  get #fillsHole(): boolean {
    return this.#writing?.some(({ from }) => this.#coverage.some(({ to }) => to > from)) === true
  }
}
