/**
 * Shares the event loop between a checkpoint and the server. A checkpoint normally does one short step per turn. On a
 * busy server its hundreds of turns take seconds, so it hurries while a write waits for it. A healthy disk would
 * otherwise exceed the disk timeout.
 */
import { setImmediate } from 'node:timers/promises'

/** How long an urgent checkpoint works in one turn. Heartbeats wait meanwhile. */
const sliceMs = 20

export class CheckpointPace {
  /** Whether a write is waiting for the checkpoint. */
  isUrgent = false
  #sliceEndsMs = 0

  /** Call between two steps. */
  async pause(): Promise<void> {
    if (this.isUrgent && performance.now() < this.#sliceEndsMs) return
    await setImmediate()
    this.#sliceEndsMs = performance.now() + sliceMs
  }
}
