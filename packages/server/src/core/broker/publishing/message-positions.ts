/**
 * The log positions of one session's messages, kept until its client is told (`wantsPositions`). Consecutive messages
 * share a range.
 */
import { maxIdWindow, type LogIndex, type LogRun, type MessagePlace } from '@jwp/protocol'
import { conflictsTopic } from '../common/message-codec.js'

/** Covers all messages that a client may have in flight, and bounds the cost of one that does not read. */
const maxRanges = maxIdWindow

export class MessagePositions {
  #ranges: MessagePlace[] = []

  /** @param index the log index of the run's first message */
  add({ firstN, count, epoch, firstTimestamp, topic }: LogRun, index: LogIndex): void {
    const last = this.#ranges.at(-1)
    const place = { id: firstN, count, epoch, index, timestamp: firstTimestamp }
    const next = topic === conflictsTopic ? { ...place, conflict: true } : place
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
      const { id, index, timestamp } = range
      return { ...range, id: id + skipped, count, index: index + skipped, timestamp: timestamp + skipped }
    })
  }

  /** Drops acknowledged ranges, keeping the last for a repeated acknowledgement. */
  told(upTo: number): void {
    this.#ranges = this.#ranges.filter(({ id, count }) => id + count - 1 >= upTo)
  }
}

const continues = (last: MessagePlace, next: MessagePlace): boolean =>
  last.epoch === next.epoch &&
  last.conflict === next.conflict &&
  next.id - last.id === last.count &&
  next.index - last.index === last.count &&
  next.timestamp - last.timestamp === last.count
