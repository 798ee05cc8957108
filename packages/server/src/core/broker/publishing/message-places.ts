/**
 * The log positions of one session's messages, kept until its client is told (`wantsPositions`). Consecutive messages
 * share a range.
 */
import { maxIdWindow, type LogIndex, type LogRun, type MessagePlace } from '@jwp/protocol'

/** Covers all messages that a client may have in flight, and bounds the cost of one that does not read. */
const maxRanges = maxIdWindow

export class MessagePlaces {
  #ranges: MessagePlace[] = []

  /** @param index the log index of the run's first message */
  add({ firstN, count, epoch, firstTimestamp }: LogRun, index: LogIndex): void {
    const last = this.#ranges.at(-1)
    const next = { id: firstN, count, epoch, index, timestamp: firstTimestamp }
    if (last !== undefined && continues(last, next))
      this.#ranges[this.#ranges.length - 1] = { ...last, count: last.count + count }
    else this.#ranges.push(next)
    if (this.#ranges.length > maxRanges) this.#ranges.shift()
  }

  /** Truncated messages will be logged again at other indexes. */
  truncateTo(end: LogIndex): void {
    this.#ranges = this.#ranges
      .filter(({ index }) => index <= end)
      .map((range) => ({ ...range, count: Math.min(range.count, end - range.index + 1) }))
  }

  clear(): void {
    this.#ranges = []
  }

  /** The known positions of the ids in (`after`, `upTo`]. */
  between(after: number, upTo: number): MessagePlace[] {
    return this.#ranges.flatMap((range) => {
      const skipped = Math.max(0, after + 1 - range.id)
      const count = Math.min(range.count, upTo - range.id + 1) - skipped
      if (count <= 0) return []
      const { id, epoch, index, timestamp } = range
      return { id: id + skipped, count, epoch, index: index + skipped, timestamp: timestamp + skipped }
    })
  }

  /** Drops acknowledged ranges, keeping the last for a repeated acknowledgement. */
  told(upTo: number): void {
    this.#ranges = this.#ranges.filter(({ id, count }) => id + count - 1 >= upTo)
  }
}

const continues = (last: MessagePlace, next: MessagePlace): boolean =>
  last.epoch === next.epoch &&
  next.id - last.id === last.count &&
  next.index - last.index === last.count &&
  next.timestamp - last.timestamp === last.count
