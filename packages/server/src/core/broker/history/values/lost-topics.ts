/**
 * Which topics have lost messages, in bounded space: ranges of names, of which the most similar ones are merged. A flood
 * of topics thus becomes a few ranges, and other readers are not told of its losses. Answers are upper bounds.
 */
import { isExactFilter, type LogIndex, type Timestamp } from '@jwp/protocol'
import type { ReadBounds } from '../../acl/access-rules.js'
import { firstWhere } from '../../common/first-where.js'
import { between, coarsened, type Interval } from './intervals.js'

export interface Loss {
  /** The index and timestamp of the newest lost message. */
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /**
   * The intervals that contained the lost messages. If absent, as in older releases, they may be anywhere up to
   * `index`.
   */
  readonly intervals?: readonly Interval[] | undefined
}

export const intervalsOf = ({ index, intervals = [[0, index]] }: Loss): Interval[] =>
  between(intervals, 0, index)

export interface LostRange extends Loss {
  readonly low: string
  readonly high: string
  /** The index of the newest lost message that an MQTT session would get. */
  readonly reliableIndex: LogIndex
}

/** One topic's messages between `after` and `index`. */
export interface TopicLoss extends Pick<LostRange, 'index' | 'reliableIndex' | 'timestamp'> {
  readonly topic: string
  readonly after: LogIndex
}

type Names = Pick<LostRange, 'high' | 'low'>

const maxRanges = 128
const maxIntervals = 4
const maxWaiting = 8_192
const maxNameLength = 64

export class LostTopics {
  /** The ranges of topic names, keyed by their lowest name. They may overlap. */
  readonly #ranges = new Map<string, LostRange>()
  /** The losses that have yet to enter the ranges, which costs much less for many at once. */
  #waiting: TopicLoss[] = []

  get ranges(): readonly LostRange[] {
    if (this.#waiting.length > 0) this.#takeWaiting()
    return [...this.#ranges.values()]
  }

  add(whole: LostRange): void {
    const range = { ...whole, low: shortened(whole.low), high: shortened(whole.high) }
    const before = this.#ranges.get(range.low)
    this.#ranges.set(range.low, before === undefined ? range : joined(before, range))
    if (this.#ranges.size > maxRanges) this.#halve()
  }

  addLoss(loss: TopicLoss): void {
    if (this.#waiting.push(loss) >= maxWaiting) this.#takeWaiting()
  }

  /** Once there are more names than ranges, a loss inside an already merged range only advances that range. */
  #takeWaiting(): void {
    const losses = this.#waiting
    this.#waiting = []
    const singles = new Map<string, Tally>()
    const merged = this.ranges
      .filter(({ low, high }) => low < high)
      .sort(byName)
      .map(({ low, high }) => new Tally(low, high))
    let tally: Tally | undefined
    for (const loss of losses) {
      const name = shortened(loss.topic)
      if (singles.size <= maxRanges) tally = undefined
      else if (tally?.covers(name) !== true) tally = merged[firstWhere(merged, ({ low }) => low > name) - 1]
      if (tally?.covers(name) !== true)
        tally = singles.get(name) ?? singles.set(name, new Tally(name, name)).get(name)!
      tally.add(loss)
    }
    const all = [...singles.values(), ...merged.filter(({ timestamp }) => timestamp > 0)]
    for (const each of singles.size > maxRanges ? fewer(all) : all) this.add(each.range)
  }

  /** The ranges in which this filter may match a topic. @param filter empty for broadcasts */
  matching(filter: string): LostRange[] {
    return this.ranges.filter(mayMatchIn(filter))
  }

  truncateTo(end: LogIndex): void {
    for (const range of this.ranges) this.#ranges.set(range.low, clipped(range, end, Infinity))
  }

  #halve(): void {
    const sorted = [...this.#ranges.values()].sort(byName)
    const isBoundary = boundariesIn(sorted)
    this.#ranges.clear()
    let current = sorted[0]!
    for (const [k, range] of sorted.entries()) {
      current = isBoundary[k]! ? range : joined(current, range)
      this.#ranges.set(current.low, current)
    }
  }
}

/** The losses of one batch in a range of names. */
class Tally {
  index = 0
  timestamp = 0
  reliableIndex = 0
  /** The newest interval, and the others. A gap up to `#closedUpTo` wide would not be among the widest. */
  #after = 0
  #upTo = 0
  #intervals: Interval[] = []
  #closedUpTo = 0

  constructor(
    readonly low: string,
    public high: string,
  ) {}

  get range(): LostRange {
    const { low, high, index, timestamp, reliableIndex } = this
    const intervals = coarsened([...this.#intervals, [this.#after, this.#upTo]], maxIntervals)
    return { low, high, index, timestamp, reliableIndex, intervals }
  }

  covers(name: string): boolean {
    return this.low <= name && name <= this.high
  }

  add({ after, index, timestamp, reliableIndex }: Omit<TopicLoss, 'topic'>): void {
    this.index = Math.max(this.index, index)
    this.timestamp = Math.max(this.timestamp, timestamp)
    this.reliableIndex = Math.max(this.reliableIndex, reliableIndex)
    if (after >= index) return
    const isNear = this.#upTo > 0 && after - this.#upTo <= this.#closedUpTo && index >= this.#after
    if (!isNear && this.#upTo > 0 && this.#intervals.push([this.#after, this.#upTo]) > 2 * maxIntervals) {
      const all = (this.#intervals = coarsened(this.#intervals, maxIntervals))
      if (all.length === maxIntervals)
        this.#closedUpTo = Math.min(...all.slice(1).map(([from], k) => from - all[k]![1]))
    }
    this.#after = isNear ? Math.min(this.#after, after) : after
    this.#upTo = isNear ? Math.max(this.#upTo, index) : index
  }

  absorb(other: Tally): void {
    if (other.high > this.high) this.high = other.high
    for (const [after, index] of [
      ...other.#intervals,
      [other.#after, other.#upTo],
      [other.index, other.index],
    ])
      this.add({ after, index, timestamp: other.timestamp, reliableIndex: other.reliableIndex })
  }
}

/**
 * Merges loss records into fewer, each for a range of similar topic names.
 * @param all sorted and modified in place
 */
function fewer(all: Tally[]): Tally[] {
  const isBoundary = boundariesIn(all.sort(byName))
  const tallies: Tally[] = []
  all.forEach((each, k) => (isBoundary[k]! ? tallies.push(each) : tallies.at(-1)!.absorb(each)))
  return tallies
}

/**
 * For each range, whether it stays separate from the previous one. At most `maxRanges / 2` do: those with the shortest
 * common prefix.
 * @param sorted more than `maxRanges` ranges
 */
function boundariesIn(sorted: readonly Names[]): boolean[] {
  let reach = ''
  const likeness = sorted.map(({ low, high }, k) => {
    const common = k === 0 ? -1 : low <= reach ? Infinity : commonLength(reach, low)
    if (high > reach) reach = high
    return common
  })
  const limit = new Float64Array(likeness).sort()[maxRanges / 2]!
  return likeness.map((common) => common < limit)
}

export function mayMatchIn(filter: string): (range: Names) => boolean {
  const isExact = filter === '' || isExactFilter(filter)
  const literal = isExact ? filter : filter.replace(/[+#].*/s, '')
  const prefix = shortened(literal)
  // `a/#` matches `a` too.
  const name = isExact ? prefix : shortened(literal.slice(0, -1))
  return ({ low, high }) =>
    ((isExact || name !== '') && low <= name && name <= high) ||
    (!isExact && high !== '' && prefix <= high && (low <= prefix || low.startsWith(prefix)))
}

/** @returns a test that is false only if these rules deny every topic of a range. Broadcasts pass it. */
export function mayReadIn({ allowed, denies }: ReadBounds): (range: LostRange) => boolean {
  const tests = allowed?.map(mayMatchIn)
  return (range) => {
    if (range.low === '') return true
    const cover = coverOf(range)
    if (cover !== undefined && denies(cover)) return false
    return tests?.some((mayMatch) => mayMatch(range)) ?? true
  }
}

/** A filter that matches all topics of the range; undefined if their first levels may differ. */
function coverOf({ low, high }: LostRange): string | undefined {
  if (low === high && low.length < maxNameLength) return low
  const end = low.slice(0, commonLength(low, high)).lastIndexOf('/')
  return end === -1 ? undefined : `${low.slice(0, end)}/+/#`
}

const byName = (a: Names, b: Names): number => (a.low < b.low ? -1 : 1)

/** Merges two ranges of topic names and their losses. `a` must not begin after `b`. */
const joined = (a: LostRange, b: LostRange): LostRange => ({
  low: a.low,
  high: a.high > b.high ? a.high : b.high,
  index: Math.max(a.index, b.index),
  timestamp: Math.max(a.timestamp, b.timestamp),
  reliableIndex: Math.max(a.reliableIndex, b.reliableIndex),
  intervals: coarsened([...intervalsOf(a), ...intervalsOf(b)], maxIntervals),
})

export const clipped = (range: LostRange, index: LogIndex, timestamp: Timestamp): LostRange => ({
  ...range,
  index: Math.min(range.index, index),
  timestamp: Math.min(range.timestamp, timestamp),
  reliableIndex: Math.min(range.reliableIndex, index),
})

/** Truncates a topic name, preserving sort order and surrogate pairs. */
const shortened = (name: string): string =>
  name.length <= maxNameLength
    ? name
    : name.slice(0, maxNameLength + Number(name.codePointAt(maxNameLength - 1)! > 0xffff))

function commonLength(a: string, b: string): number {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return length
}
