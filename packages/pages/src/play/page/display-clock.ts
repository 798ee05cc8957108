/** The simulated time that the diagram shows. It is extrapolated between snapshots, so that the dots move smoothly. */
/** If the display drifts from the last snapshot by more than this much real time, it jumps to the snapshot. */
const longestLagMs = 120

export class DisplayClock {
  #shownMs = 0

  /** @param atMs the simulated time of the last snapshot */
  advance(forMs: number, atMs: number, pace: number): number {
    this.#shownMs += forMs * pace
    if (pace === 0 || Math.abs(this.#shownMs - atMs) > longestLagMs * pace) this.#shownMs = atMs
    return this.#shownMs
  }
}
