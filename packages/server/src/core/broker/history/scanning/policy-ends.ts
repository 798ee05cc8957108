/**
 * Finds the boundary of a retention policy's byte limit: the newest message that does not fit, counting both the log
 * and the history. The history keeps that message, hidden from readers, so that the boundary can be found again after a
 * restart, or by a server that copies the history.
 */
import { broadcastFilter, type Timestamp } from '@jwp/protocol'
import type { RetentionPolicy } from '../../retention/policies.js'
import type { StorageParts } from '../storage/parts.js'
import { maxRecordBytes, maxRecordCount } from '../segments/record.js'
import { maxShrinkage } from '../segments/envelope.js'
import { startOf, stretchOf, totalsOf, type Stretch } from '../segments/series.js'
import { merge, Selection, unbounded, type Found, type Query } from '../values/scan.js'
import type { Duplicates } from './duplicates.js'
import type { TopicRow } from '../storage/topic-rows.js'

export interface PolicyEndsNeeds extends StorageParts {
  readonly duplicates: Pick<Duplicates, 'of' | 'uniqueSeriesOf'>
  readonly scan: (query: Query) => Iterable<Found>
  /** The timestamp up to which purges and the policy's other limits hide a topic's messages. */
  readonly hiddenUpTo: (topic: string) => Timestamp
}

/**
 * If finding the boundary of a policy's byte limit takes more steps than this, the result is reused for a while, so
 * that searching takes a small share of CPU time.
 */
const freeSteps = 2_000
const stepsPerMs = 50
const runsPerStep = 16

/**
 * A retention policy's byte limit is enforced exactly up to this size, by reading the messages. Larger limits are
 * enforced by the sizes in the indexes, which include each message's overhead.
 */
const maxExactBytes = 2_097_152

/** A message must not count less in the history than in the log, or the boundary would move back as the log drains. */
const sizeOf = ({ count, bytes }: Pick<Stretch, 'bytes' | 'count'>): number => bytes + count * maxShrinkage
const maxSeriesSize = sizeOf({ count: maxRecordCount, bytes: maxRecordBytes })

interface End {
  /**
   * The policy's byte limit and the log's epoch when `upTo` was computed. While both are unchanged, `upTo` only
   * increases.
   */
  readonly basis: string
  readonly revision: string
  readonly upTo: Timestamp
  readonly untilMs: number
}

export class PolicyEnds {
  /** The last search result for each policy, by filter. */
  readonly #ends = new Map<string, End>()
  #version = 0
  #limited = 0
  #steps = 0

  constructor(private readonly needs: PolicyEndsNeeds) {}

  /** The cached timestamp up to which the policy's byte limit excludes messages. It may be out of date. */
  known(policy: RetentionPolicy): Timestamp {
    return policy.bytes === Infinity ? 0 : (this.#last(policy)?.upTo ?? 0)
  }

  /**
   * The timestamp up to which the policy's byte limit excludes messages. Call only while no additions to the history
   * are staged.
   */
  of(policy: RetentionPolicy): Timestamp {
    if (policy.bytes === Infinity) return 0
    const { storedHistory, commit, time } = this.needs
    const last = this.#last(policy)
    const revision = `${commit.applied} ${storedHistory.revision} ${storedHistory.imports}`
    if (last !== undefined && (last.revision === revision || time.nowMs < last.untilMs)) return last.upTo
    this.#steps = 0
    const found = policy.bytes <= maxExactBytes ? this.#exactly(policy) : this.#bySizes(policy)
    const upTo = Math.max(last?.upTo ?? 0, found)
    const untilMs = time.nowMs + ((this.#steps - freeSteps) * this.#limited) / stepsPerMs
    this.#ends.set(policy.filter, { basis: this.#basisOf(policy), revision, upTo, untilMs })
    return upTo
  }

  #last(policy: RetentionPolicy): End | undefined {
    const { policies } = this.needs
    if (this.#version !== policies.version) {
      this.#version = policies.version
      this.#limited = policies.all().filter(({ bytes }) => bytes < Infinity).length
      this.#ends.clear()
    }
    const end = this.#ends.get(policy.filter)
    return end?.basis === this.#basisOf(policy) ? end : undefined
  }

  /** The cache key includes the epoch, because a partition merge gives messages new timestamps. */
  #basisOf({ bytes }: RetentionPolicy): string {
    return `${bytes} ${this.needs.log.lastEpoch}`
  }

  #topicsOf({ filter }: RetentionPolicy, hiddenUpTo: (topic: string) => Timestamp): Selection {
    return new Selection([filter], filter === broadcastFilter, (topic) => {
      this.#steps++
      return this.needs.policies.of(topic || undefined)?.filter === filter ? hiddenUpTo(topic) : Infinity
    })
  }

  #exactly(policy: RetentionPolicy): Timestamp {
    const selection = this.#topicsOf(policy, this.needs.hiddenUpTo)
    let left = policy.bytes
    for (const { run } of this.needs.scan({ ...unbounded, selection, isBackward: true })) {
      this.#steps++
      if (run === undefined) continue
      for (let k = run.count - 1; k >= 0; k--)
        if ((left -= run.ends[k]! - run.bodyStart(k)) < 0) return run.firstTimestamp + k
    }
    return 0
  }

  #bySizes(policy: RetentionPolicy): Timestamp {
    const { storedHistory, log, logTopics, policies, duplicates } = this.needs
    if (sizeOf(storedHistory.topics) + log.bytes <= policy.bytes) return 0
    const selection = this.#topicsOf(policy, (topic) => policies.purgedUpTo(topic || undefined))
    const { upTo, left, runs } = logTopics.newestWithin(policy.bytes, selection, storedHistory.endIn(log))
    this.#steps += runs / runsPerStep
    if (left < 0) return upTo
    const rows = [...storedHistory.topics.matching(selection)].filter(
      ({ topic, count }) => count > 0 && selection.floorOf(topic) < Infinity,
    )
    const repeated = totalsOf(rows.flatMap(({ topic }) => duplicates.of(topic)))
    const excess = { bytes: sizeOf(totalsOf(rows)) - sizeOf(repeated) - left }
    if (excess.bytes <= 0) return 0
    let end = 0
    for (const found of merge(
      rows.map((row) => this.#subtract(row, excess, rows.length * maxSeriesSize)),
      false,
    )) {
      if (excess.bytes <= 0) break
      if (found.run === undefined) end = found.timestamp
    }
    return end
  }

  /**
   * Yields timestamps of the topic's messages, oldest first. When the caller moves past one, the size of the messages up
   * to it is subtracted from `excess`.
   * @param fineBytes above this excess the steps are long, since the boundary is still far in every topic
   */
  *#subtract(
    { topic, oldestTimestamp }: TopicRow,
    excess: { bytes: number },
    fineBytes: number,
  ): Generator<Found> {
    yield { index: 0, timestamp: oldestTimestamp }
    for (const series of this.needs.duplicates.uniqueSeriesOf(topic)) {
      const whole = { ...series, timestamp: series.lastTimestamp + 1 - series.count }
      const parts = excess.bytes > fineBytes + sizeOf(series) ? [whole] : series.stretches
      for (const part of parts) {
        const singles = 'record' in part && sizeOf(part) >= excess.bytes ? singlesOf(part) : [part]
        for (const each of singles) {
          this.#steps++
          yield { index: 0, timestamp: each.timestamp + each.count - 1 }
          excess.bytes -= sizeOf(each)
        }
      }
    }
  }
}

const singlesOf = (stretch: Stretch): Stretch[] =>
  Array.from({ length: stretch.count }, (_, k) =>
    stretchOf(stretch.record, startOf(stretch) + k, startOf(stretch) + k + 1),
  )
