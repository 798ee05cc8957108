/**
 * Limits the unacknowledged log data sent to a child that is catching up. The child reads its socket as fast as data
 * arrives, so without this limit a slow disk would fill its memory. It acknowledges only what it has stored.
 */
import { bytesOf, countOf, type LogIndex, type LogRun } from '@jwp/protocol'
import { entryOverheadBytes } from '../log/run-size.js'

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

  /**
   * While the limit on unacknowledged data is reached: when the oldest frame's acknowledgement times out. Otherwise
   * undefined.
   */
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
