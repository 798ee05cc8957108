/** A time interval on this process's monotonic clock. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

export const overlap = (one: Span, other: Span): boolean =>
  one.fromMs <= other.toMs && other.fromMs <= one.toMs

export const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs

/** Length of the longest interval that the spans cover, bridging gaps of up to `mostGapMs`. */
export function longestCovered(spans: readonly Span[], mostGapMs: number): number {
  let longestMs = 0
  let current: Span | undefined
  for (const span of [...spans].sort((one, other) => one.fromMs - other.fromMs)) {
    current =
      current !== undefined && span.fromMs <= current.toMs + mostGapMs
        ? { fromMs: current.fromMs, toMs: Math.max(current.toMs, span.toMs) }
        : span
    longestMs = Math.max(longestMs, lengthOf(current))
  }
  return longestMs
}
