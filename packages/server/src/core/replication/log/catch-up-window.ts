/**
 * Flow control for a child that joins. It reads its link as fast as the log arrives, and acknowledges only what its disk
 * has, so without a window a slow disk would fill its memory.
 */
import { bytesOf, countOf, type LogIndex, type LogRun } from '@jwp/protocol'
import { entryOverheadBytes } from './run-size.js'

/**
 * The most unacknowledged bytes sent to a joining child. This equals the amount of unwritten data at which a server
 * considers its disk slow and pauses its publishers.
 */
const windowBytes = 8_388_608
const windowFrames = 64
/**
 * If a full window stays unacknowledged for this long, flow control is turned off for the child, so that its hung disk
 * cannot force all servers to keep their logs. The child's unwritten data then soon exceeds its limit, and it stops.
 */
const ackTimeoutMs = 30_000

export class CatchUpWindow {
  /** The unacknowledged frames, oldest first. */
  #frames: { readonly last: LogIndex; readonly bytes: number; readonly sentMs: number }[] = []

  /** When the oldest unacknowledged frame times out, or undefined if the window is not full. */
  get fullUntilMs(): number | undefined {
    const frames = this.#frames
    const isFull =
      frames.length >= windowFrames || frames.reduce((sum, { bytes }) => sum + bytes, 0) >= windowBytes
    return isFull ? frames[0]!.sentMs + ackTimeoutMs : undefined
  }

  sent(runs: readonly LogRun[], last: LogIndex, sentMs: number): void {
    if (runs.length > 0)
      this.#frames.push({ last, bytes: bytesOf(runs) + entryOverheadBytes * countOf(runs), sentMs })
  }

  acknowledged(index: LogIndex): void {
    this.#frames = this.#frames.filter(({ last }) => last > index)
  }
}
