/**
 * The log positions of one session's messages, kept until its client is told (`wantsPositions`). Consecutive messages
 * share a range.
 */
import { maxIdWindow, type LogIndex, type LogRun, type MessagePlace } from '@jwp/protocol'
import { conflictsTopic } from '../common/message-codec.js'

/**
 * The most ranges to keep: enough for all messages that a client may have in flight, while bounding the memory used for
 * a client that does not read.
 */
const maxRanges = maxIdWindow

export class MessagePositions {
  #ranges: MessagePlace[] = []

  /**
   * @param currentFor for a failed compare-and-set at offset `k` of a batch, returns the cursor of the topic's current
   * retained message
   */
  constructor(private readonly currentFor: (run: LogRun, k: number) => MessagePlace['current']) {}

  /** @param index the log index of the run's first message */
  add(run: LogRun, index: LogIndex): void {
    const { firstN: id, count, epoch, firstTimestamp: timestamp, topic } = run
    if (topic !== conflictsTopic) return this.#append({ id, count, epoch, index, timestamp })
    for (let k = 0; k < count; k++) {
      const current = this.currentFor(run, k)
      const position = { id: id + k, count: 1, epoch, index: index + k, timestamp: timestamp + k }
      this.#append({ ...position, conflict: true, ...(current !== undefined && { current }) })
    }
  }

  #append(next: MessagePlace): void {
    const last = this.#ranges.at(-1)
    if (last !== undefined && continues(last, next))
      this.#ranges[this.#ranges.length - 1] = { ...last, count: last.count + next.count }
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
  acknowledged(upTo: number): void {
    this.#ranges = this.#ranges.filter(({ id, count }) => id + count - 1 >= upTo)
  }
}

const continues = (last: MessagePlace, next: MessagePlace): boolean =>
  last.epoch === next.epoch &&
  last.conflict === next.conflict &&
  last.current === next.current &&
  next.id - last.id === last.count &&
  next.index - last.index === last.count &&
  next.timestamp - last.timestamp === last.count
