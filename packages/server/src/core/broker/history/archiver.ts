/** Moves messages from the log to the archive, schedules eviction, and hands each write to the store. */
import { maxBatchBytes, type LogEntry, type LogIndex } from '@jwp/protocol'
import type { Outbox } from '../../outbox.js'
import type { OldEntries } from '../../replication/host.js'
import type { LogProjection, Restart } from '../../replication/log/log-projection.js'
import { entryOverheadBytes, type Log } from '../../replication/log/log.js'
import type { TurnTime } from '../../turn-time.js'
import { chunkOf, inChunks, lastOf, type Slice } from './chunks.js'
import { Eviction, type EvictionNeeds } from './eviction.js'
import { MemoryHistoryStore } from './memory-store.js'
import { rangesOf, without, type Range } from './ranges.js'
import { Rules, type PolicyTable, type RulesNeeds } from './rules.js'

export interface ArchiverNeeds extends EvictionNeeds, RulesNeeds {
  readonly time: TurnTime
  readonly options: EvictionNeeds['options']
  readonly log: Pick<Log, 'base' | 'epochAt' | 'lastTimestamp' | 'lineageUpTo' | 'runsBetween' | 'skippedAt'>
  readonly policies: PolicyTable
  readonly outbox: Pick<Outbox, 'push'>
}

/** A reader of many topics sorts one batch at a time. */
const maxBatchRuns = 1_024
const expireEveryMs = 1_000
/** After a snapshot, the log may still bring a policy that keeps what has been copied. */
const catchUpMs = 30_000
/** After a crash, messages that were younger than this age from the restart. */
const storeAgesEveryMs = 5_000

type Totals = { count: number; bytes: number }

export class Archiver implements LogProjection {
  readonly #needs: ArchiverNeeds
  readonly #eviction: Eviction
  #nextExpiryMs = 0
  #pausedUntilMs = 0
  #nextAgesMs = 0
  #storedAge = 0
  /** The policies that the last complete round of expiry has enforced, and those of the current round. */
  #enforced = -1
  #enforcing = -1
  /** Policy limits and expiry take turns, since a write evicts from each topic at most once. */
  #areLimitsDue = false

  constructor(needs: ArchiverNeeds) {
    this.#needs = needs
    this.#eviction = new Eviction(needs)
  }

  /** Nothing may be added: a write is in progress, or room must be made first. */
  get isBusy(): boolean {
    return this.#needs.archive.isWriting || this.#eviction.isOverCapacity
  }

  get capacity(): number {
    return this.#eviction.capacity
  }

  /** Archives the oldest entries of the log. @returns up to where the log may drop them now */
  archive(upTo: LogIndex, old: OldEntries): LogIndex {
    const { log, archive } = this.#needs
    if (upTo <= log.base) return upTo
    const missing = without(rangesOf(log.lineageUpTo(upTo), log.base, upTo), archive.coverage)
    const covered = missing[0]?.from ?? upTo
    if (covered > log.base || this.isBusy) return covered
    const rules = this.#rules(upTo, old)
    const newer = new Map<string, Totals>()
    for (const range of missing)
      for (const [batch, slices] of this.#batchesOf(range))
        archive.add(
          batch,
          this.#keep(slices, rules, newer).map((chunk) => chunkOf(chunk)),
        )
    this.write()
    return archive.isWriting ? covered : upTo
  }

  tick(): void {
    const { archive, time, log, policies, options } = this.#needs
    archive.ages.look(log.lastTimestamp, time.nowMs)
    if (archive.isWriting) return
    if (this.#eviction.isOverCapacity) this.#eviction.makeRoom(this.#rules())
    else if (archive.topics.all.size === 0) this.#enforced = policies.version
    else if (time.nowMs < this.#pausedUntilMs) this.#nextExpiryMs = this.#pausedUntilMs
    else if (this.#areLimitsDue) {
      this.#areLimitsDue = false
      this.#eviction.limitPolicies(this.#rules())
    } else if (this.#enforced !== policies.version || time.nowMs >= this.#nextExpiryMs) this.#expire()
    const areAgesDue = archive.ages.newest !== this.#storedAge && time.nowMs >= this.#nextAgesMs
    if (archive.hasChanged || (areAgesDue && options.disk?.history !== undefined)) this.write()
  }

  nextDeadlineMs(): number | undefined {
    const { archive, time, policies } = this.#needs
    if (archive.isWriting || archive.topics.all.size === 0) return undefined
    const isChanged =
      time.nowMs >= this.#pausedUntilMs && (this.#areLimitsDue || this.#enforced !== policies.version)
    return isChanged || this.#eviction.isOverCapacity ? time.nowMs : this.#nextExpiryMs
  }

  /** Stores what is staged in the archive. On a disk, the input `history-stored` follows. */
  write(): void {
    const { archive, outbox, options, time } = this.#needs
    const write = archive.takeWrite()
    this.#storedAge = archive.ages.newest
    this.#nextAgesMs = time.nowMs + storeAgesEveryMs
    if (options.disk?.history !== undefined) return outbox.push({ type: 'store-history', write })
    if (archive.store instanceof MemoryHistoryStore) archive.store.write(write)
    archive.written()
  }

  apply({ kind, epoch }: LogEntry, index: LogIndex): void {
    const { archive, log } = this.#needs
    if (kind === 'skip') archive.addSkips(log.skippedAt(index).map((skip) => [epoch, index, ...skip]))
  }

  truncateTo(): void {
    this.#needs.archive.ages.truncateTo(this.#needs.log.lastTimestamp)
  }

  /** A snapshot replaces a log whose archived part may be from the other side of a partition. */
  restart({ common, commonWithRoot = common, base }: Restart): void {
    const { archive, log, time } = this.#needs
    this.#pausedUntilMs = time.nowMs + catchUpMs
    archive.revision++
    if (common >= log.base) return
    // Entries that come again are covered already, so their removals would not be marked a second time.
    archive.topics.truncateTo(commonWithRoot)
    archive.forgotten.truncateTo(commonWithRoot)
    archive.ages.truncateTo(base.lastTimestamp)
  }

  #expire(): void {
    const { time, policies, archive } = this.#needs
    if (this.#enforcing !== policies.version) this.#eviction.restartRound()
    this.#enforcing = policies.version
    this.#nextExpiryMs = time.nowMs + expireEveryMs
    this.#areLimitsDue = policies.all().some(({ bytes }) => bytes < archive.topics.bytes)
    if (this.#eviction.expire(this.#rules())) this.#enforced = policies.version
  }

  /** On a disk the archive is ahead of the log's base, and eviction must know who waits for that part too. */
  #rules(upTo = this.#needs.log.base, old?: OldEntries): Rules {
    const { archive } = this.#needs
    archive.forgotten.addPolicies()
    const end = archive.coverage.reduce((last, { to }) => Math.max(last, to), upTo)
    const rules = new Rules(this.#needs, archive.ages, end, old)
    archive.forgotten.trackOnly(rules.durable)
    return rules
  }

  *#batchesOf({ epoch, from, to }: Range): Generator<[Range, Slice[]]> {
    let [start, index, bytes] = [from, from, 0]
    let slices: Slice[] = []
    let fromTimestamp: number | undefined
    for (const run of this.#needs.log.runsBetween(from + 1, to)) {
      fromTimestamp ??= Math.max(0, run.firstTimestamp - 1)
      const voided = this.#needs.persistent.voids.has(index + 1) ? 1 : 0
      if (run.kind === 'activity' && run.count > voided)
        slices.push({ run: run.slice(voided), index: index + 1 + voided })
      index += run.count
      bytes += run.byteLength
      if (index < to && bytes < maxBatchBytes && slices.length < maxBatchRuns) continue
      yield [{ epoch, from: start, to: index, fromTimestamp, toTimestamp: run.lastTimestamp }, slices]
      ;[start, bytes, slices, fromTimestamp] = [index, 0, [], undefined]
    }
  }

  /** The chunks that the rules keep. @param newer each topic's messages in the log after those seen so far */
  #keep(slices: readonly Slice[], rules: Rules, newer: Map<string, Totals>): Slice[][] {
    const admits = this.#eviction.admission(rules)
    const admitted = slices.filter((slice) => {
      const { topic = '', lastTimestamp: timestamp } = slice.run
      if (admits(topic)) return true
      this.#eviction.removed(topic, { index: lastOf(slice), timestamp }, rules)
      return false
    })
    return [...inChunks(admitted)].flatMap(([topic, chunks]) => {
      const left =
        newer.get(topic) ?? newer.set(topic, { ...this.#needs.logTopics.totalsOf(topic) }).get(topic)!
      return chunks.filter((chunk) => {
        for (const { run } of chunk) {
          left.count -= run.count
          left.bytes -= run.byteLength + run.count * entryOverheadBytes
        }
        const end = { index: lastOf(chunk.at(-1)!), timestamp: chunk.at(-1)!.run.lastTimestamp }
        const isKept = rules.keeps(topic, end, left)
        if (!isKept) this.#eviction.removed(topic, end, rules)
        return isKept
      })
    })
  }
}
