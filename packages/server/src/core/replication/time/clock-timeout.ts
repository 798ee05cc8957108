/** The timeout for requests to one clock server. It follows the measured latency, and backs off after timeouts. */
import { LatencySamples } from '../links/latency-samples.js'

/** Maximum clock timeout: a connection and a response at 1 s of latency. */
const longestTimeoutMs = 4_000

/** Consecutive timeouts after which the connection is suspect; a single one may be due to a long turn. */
const silentAfter = 2

export class ClockTimeout {
  readonly #latencies = new LatencySamples()
  /** Consecutive timeouts. */
  #timeouts = 0

  served(afterMs: number): void {
    this.#latencies.add(afterMs)
    this.endBackoff()
  }

  timedOut(): void {
    this.#timeouts++
  }

  endBackoff(): void {
    this.#timeouts = 0
  }

  /** The connection may be half-open, for example after a cable or machine failure. */
  get isSilent(): boolean {
    return this.#timeouts >= silentAfter
  }

  /** How long the clock may take. `unknownMs` applies until its latency has been measured. */
  expectedMs(leastMs: number, unknownMs = leastMs): number {
    const oneWayMs = this.#latencies.medianMs()
    return oneWayMs === undefined ? unknownMs : Math.max(leastMs, Math.ceil(8 * oneWayMs))
  }

  /** `expectedMs`, doubled for each consecutive timeout. */
  timeoutMs(leastMs: number, unknownMs = leastMs): number {
    const expectedMs = this.expectedMs(leastMs, unknownMs)
    return Math.max(expectedMs, Math.min(longestTimeoutMs, expectedMs * 2 ** Math.min(16, this.#timeouts)))
  }
}
