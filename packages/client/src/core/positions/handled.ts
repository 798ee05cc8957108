/**
 * Tracks how far the program has handled its messages. Only that position is confirmed, so the next login gets the rest
 * if the program is killed. Messages still in the library's queue would die with the process, and do not count.
 */
import type { Epoch, LogIndex } from '@jwp/protocol'
import type { SeenLog } from './seen-log.js'

interface LogPosition {
  readonly epoch: Epoch
  readonly index: LogIndex
}

export class Handled {
  readonly #seen: SeenLog
  /** The last delivered message, while it is not known to be handled. */
  #open: LogPosition | undefined
  /** While `#open` is set, the log index up to which everything is handled. */
  #upTo: LogIndex = 0

  constructor(seen: SeenLog) {
    this.#seen = seen
  }

  /** The log index up to which nothing needs to be redelivered. */
  get end(): LogIndex {
    // Entries that were not delivered to the program, such as logins and duplicates, need no handling.
    return this.#open === undefined ? this.#seen.end : Math.min(this.#upTo, this.#seen.end)
  }

  /** Call before delivering the message at this position. */
  handedOut(position: LogPosition): void {
    if (this.#open === undefined) this.#upTo = position.index - 1
    this.#open = position
  }

  /** Records that the program has handled this message and all earlier ones. */
  done({ epoch, index }: LogPosition): void {
    if (this.#open?.epoch === epoch && this.#open.index === index) this.#open = undefined
    // Ignore a position that has since been truncated: it means nothing in the new log.
    else if (this.#seen.has(epoch, index)) this.#upTo = Math.max(this.#upTo, index)
  }

  /** Moves the handled position back to `end` after a log truncation. */
  truncateTo(end: LogIndex): void {
    this.#upTo = Math.min(this.#upTo, end)
  }
}
