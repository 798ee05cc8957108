/**
 * A set of one group's jobs, under names that survive a merge. A message that the merge moves is named by its publisher
 * and sequence number. One that stays is named by its epoch and log index, since it may have left the log.
 */
import { firstWhere } from '../common/first-where.js'
import { united, type Interval } from '../history/values/intervals.js'

export const publisherSource = (publisher: string): string => `p ${publisher}`
export const epochSource = (epoch = ''): string => `e ${epoch}`

function covers(intervals: readonly Interval[], [from, to]: Interval): boolean {
  const candidate = intervals[firstWhere(intervals, ([, end]) => end >= to)]
  return candidate !== undefined && candidate[0] <= from
}

export class JobSet {
  readonly #bySource = new Map<string, readonly Interval[]>()
  #size = 0

  /** The number of intervals. */
  get size(): number {
    return this.#size
  }

  get bySource(): ReadonlyMap<string, readonly Interval[]> {
    return this.#bySource
  }

  has(source: string, n: number): boolean {
    return covers(this.#of(source), [n - 1, n])
  }

  add(source: string, intervals: readonly Interval[]): void {
    this.#set(source, united([...this.#of(source), ...intervals]))
  }

  /** Removes the intervals that lie wholly within one of these, which must be in order. */
  removeWithin(source: string, intervals: readonly Interval[]): void {
    this.#set(
      source,
      this.#of(source).filter((each) => !covers(intervals, each)),
    )
  }

  #of(source: string): readonly Interval[] {
    return this.#bySource.get(source) ?? []
  }

  #set(source: string, intervals: readonly Interval[]): void {
    this.#size += intervals.length - this.#of(source).length
    if (intervals.length === 0) this.#bySource.delete(source)
    else this.#bySource.set(source, intervals)
  }
}
