/** The time of the current input, in milliseconds on a monotonic clock. */
export interface TurnTime {
  readonly nowMs: number
}
