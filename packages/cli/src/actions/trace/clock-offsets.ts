/**
 * Estimates each server's clock offset from the local clock. A server reads its clock between the request and the
 * response, so each exchange bounds the offset, and several narrow it down.
 */
import type { ServerId } from '@jwp/protocol'

/** Bounds on how far a server's clock is ahead of the local one, in milliseconds. */
interface Bounds {
  readonly least: number
  readonly most: number
}

export interface ClockOffset {
  readonly aheadMs: number
  /** Maximum error of `aheadMs`, in either direction. */
  readonly uncertainMs: number
}

/** Earlier bounds are widened by this much per sample, to allow for clock drift. */
const driftPerAnswerMs = 0.1

export class ClockOffsets {
  readonly #bounds = new Map<ServerId, Bounds>()

  /** @param nowMs the server's clock reading, taken between the local times `askedMs` and `answeredMs` */
  addSample(server: ServerId, nowMs: number, askedMs: number, answeredMs: number): void {
    const fresh = { least: nowMs - answeredMs, most: nowMs - askedMs }
    const known = this.#bounds.get(server)
    const least = Math.max(fresh.least, (known?.least ?? -Infinity) - driftPerAnswerMs)
    const most = Math.min(fresh.most, (known?.most ?? Infinity) + driftPerAnswerMs)
    // Contradictory bounds mean that a machine was suspended, so keep only the newest sample.
    this.#bounds.set(server, least <= most ? { least, most } : fresh)
  }

  /**
   * The estimated offset. It is zero whenever the bounds allow that, because clocks on one machine agree more closely
   * than can be measured.
   */
  of(server: ServerId): ClockOffset {
    const { least, most } = this.#bounds.get(server) ?? { least: 0, most: 0 }
    const isZero = least <= 0 && most >= 0
    return { aheadMs: isZero ? 0 : (least + most) / 2, uncertainMs: (most - least) / 2 }
  }
}
