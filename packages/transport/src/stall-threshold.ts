/**
 * Decides how long a TLS handshake may take before it counts as stalled. Over slow links, or with saturated CPUs, all
 * handshakes are slow. Evicting them for waiting connections would then discard their work, and none might complete.
 */

/** One handshake in this many is never evicted, so that some complete however slow they all are. */
const probeEvery = 32

export class StallThreshold {
  readonly #leastMs: number
  readonly #memoryMs: number
  #begun = 0
  /** Handshakes that raise the threshold, oldest first. Each took longer than those after it. */
  readonly #slowest: { readonly tookMs: number; readonly endedMs: number }[] = []

  /** @param memoryMs how long a slow handshake counts after it has completed */
  constructor(leastMs: number, memoryMs: number) {
    this.#leastMs = leastMs
    this.#memoryMs = memoryMs
  }

  /** Counts a new handshake. @returns whether it is a probe, which only its timeout may end */
  begin(): boolean {
    return ++this.#begun % probeEvery === 0
  }

  completed(sinceMs: number, nowMs: number): void {
    const tookMs = nowMs - sinceMs
    if (2 * tookMs <= this.#leastMs) return
    this.#forget(nowMs)
    while ((this.#slowest.at(-1)?.tookMs ?? Infinity) <= tookMs) this.#slowest.pop()
    this.#slowest.push({ tookMs, endedMs: nowMs })
  }

  /** Twice the duration of the slowest recent handshake, but at least `leastMs`. */
  msAt(nowMs: number): number {
    this.#forget(nowMs)
    return Math.max(this.#leastMs, 2 * (this.#slowest[0]?.tookMs ?? 0))
  }

  #forget(nowMs: number): void {
    while (nowMs - (this.#slowest[0]?.endedMs ?? nowMs) > this.#memoryMs) this.#slowest.shift()
  }
}
