/**
 * Tracks whether live messages are being delivered. If so, replays and history copies are paced to keep latency low.
 */
import type { TurnTime } from '../../base/turn-time.js'
import type { LogProjection } from './log-projection.js'

const recentMs = 100

export class LiveTraffic implements LogProjection {
  #untilMs = -Infinity

  constructor(private readonly time: TurnTime) {}

  get isRecent(): boolean {
    return this.time.nowMs < this.#untilMs
  }

  applyActivities(): void {
    this.#untilMs = this.time.nowMs + recentMs
  }
}
