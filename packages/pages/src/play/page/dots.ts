/** Computes the positions of the dots that represent messages in flight. */
import type { Flight } from '@jwp/simulator/play'

export interface Dot {
  readonly from: string
  readonly to: string
  readonly kind: Flight['kind']
  /** Progress along the link, from 0 to 1. */
  readonly progress: number
}

/**
 * Up to this speed, every message is drawn at its true position. Above it, a sample is animated slowly enough to be
 * seen.
 */
const exactPace = 1 / 15
const shownForMs = 380
/** Minimum interval between sampled dots of the same kind on the same link. */
const everyMs = 130
const mostDots = 300

interface Sample {
  readonly flight: Flight
  readonly sinceMs: number
}

export class Dots {
  #flights: Flight[] = []
  #samples: Sample[] = []
  readonly #sampledMs = new Map<string, number>()

  /** @param nowMs real time, from `performance.now()` */
  add(flights: readonly Flight[], pace: number, nowMs: number): void {
    if (pace <= exactPace) {
      this.#flights.push(...flights)
      return
    }
    for (const flight of flights) {
      const line = `${flight.from} ${flight.to} ${flight.kind}`
      if (nowMs - (this.#sampledMs.get(line) ?? -Infinity) < everyMs) continue
      this.#sampledMs.set(line, nowMs)
      this.#samples.push({ flight, sinceMs: nowMs })
    }
  }

  /** @param worldMs the simulated time being displayed */
  at(worldMs: number, nowMs: number): Dot[] {
    this.#flights = this.#flights.filter(({ arrivesMs }) => arrivesMs > worldMs).slice(-mostDots)
    this.#samples = this.#samples.filter(({ sinceMs }) => nowMs - sinceMs < shownForMs).slice(-mostDots)
    const exact = this.#flights
      .filter(({ leavesMs }) => leavesMs <= worldMs)
      .map((flight) => dotOf(flight, (worldMs - flight.leavesMs) / (flight.arrivesMs - flight.leavesMs)))
    return [
      ...exact,
      ...this.#samples.map(({ flight, sinceMs }) => dotOf(flight, (nowMs - sinceMs) / shownForMs)),
    ]
  }

  clear(): void {
    this.#flights = []
    this.#samples = []
    this.#sampledMs.clear()
  }
}

const dotOf = ({ from, to, kind }: Flight, progress: number): Dot => ({ from, to, kind, progress })
