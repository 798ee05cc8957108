/**
 * Estimates a link's one-way latency as the median of recent samples. With an average, one reply from a stalled peer
 * would inflate every latency-scaled timeout until it aged out (seconds for the clock timeout, 10 s for an orphan's
 * grace period).
 */

/** The window size, which tolerates two outliers. A larger one would react more slowly to a real increase. */
const keptSamples = 5
/** One-way latency above this does not increase any timeout further. */
export const latencyCapMs = 500

export class LatencySamples {
  readonly #samples: number[] = []

  /** @param roundTripMs excludes the time that the peer held the request */
  add(roundTripMs: number): void {
    this.#samples.push(Math.min(latencyCapMs, Math.max(0, roundTripMs / 2)))
    if (this.#samples.length > keptSamples) this.#samples.shift()
  }

  /** The lower median; undefined before the first sample. */
  medianMs(): number | undefined {
    const sorted = [...this.#samples].sort((a, b) => a - b)
    return sorted[(sorted.length - 1) >> 1]
  }
}
