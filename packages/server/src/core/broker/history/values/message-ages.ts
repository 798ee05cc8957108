/**
 * Lower bounds of message ages, measured by the monotonic clock and kept across restarts. Timestamps only identify the
 * messages here, so a wall clock that jumps ahead expires nothing early.
 */
import type { Timestamp } from '@jwp/protocol'
import { firstWhere } from '../../common/first-where.js'

/** Messages up to this timestamp are at least this old. */
export type AgeMark = readonly [upTo: Timestamp, ageMs: number]

/**
 * A longer gap between two samples does not count in full towards message ages: the machine or process has stalled, or
 * the monotonic clock has jumped.
 */
const longestGapMs = 10_000
/**
 * Ages may be underestimated by about this fraction. At this precision, a year of messages needs only a few hundred age
 * marks.
 */
const resolution = 0.03

export class MessageAges {
  /** When each timestamp was seen, oldest first. */
  #marks: (readonly [upTo: Timestamp, atMs: number])[] = []
  #seenMs: number | undefined
  #awakeMs = 0

  get marks(): AgeMark[] {
    return this.#marks.map(([upTo, atMs]) => [upTo, Math.floor(this.#awakeMs - atMs)])
  }

  get newest(): Timestamp {
    return this.#marks.at(-1)?.[0] ?? 0
  }

  /** Advances all ages, and records when the log's newest timestamp was first seen. Call about once a second. */
  look(newest: Timestamp, nowMs: number): void {
    this.#awakeMs += Math.min(longestGapMs, Math.max(0, nowMs - (this.#seenMs ?? nowMs)))
    this.#seenMs = nowMs
    if (newest <= this.newest || this.#awakeMs - (this.#marks.at(-1)?.[1] ?? -Infinity) < 500) return
    this.#marks.push([newest, this.#awakeMs])
    this.#thinOut()
  }

  /** Adds message ages that were measured before a restart, or by another server. */
  add(marks: readonly AgeMark[], elapsedMs = 0): void {
    const all = [
      ...this.#marks,
      ...marks.map(([upTo, ageMs]) => [upTo, this.#awakeMs - ageMs - elapsedMs] as const),
    ]
    let highest = 0
    this.#marks = all.sort((a, b) => a[1] - b[1]).filter(([upTo]) => upTo > highest && (highest = upTo) > 0)
    this.#thinOut()
  }

  /** Forgets the ages recorded for timestamps after this one, since a log truncation lets new messages reuse them. */
  truncateTo(timestamp: Timestamp): void {
    this.#marks = this.#marks.filter(([upTo]) => upTo <= timestamp)
  }

  /** The newest timestamp that is older than this; 0 if none is known. */
  olderThan(ageMs: number): Timestamp {
    const limitMs = this.#awakeMs - ageMs
    return this.#marks[firstWhere(this.#marks, ([, atMs]) => atMs >= limitMs) - 1]?.[0] ?? 0
  }

  /** Keeps the list of age marks short, by dropping each mark whose two neighbours are nearly the same age. */
  #thinOut(): void {
    let keptMs = -Infinity
    this.#marks = this.#marks.filter(([, atMs], k, marks) => {
      const nextMs = marks[k + 1]?.[1] ?? Infinity
      if (nextMs - keptMs < resolution * (this.#awakeMs - atMs)) return false
      keptMs = atMs
      return true
    })
  }
}
