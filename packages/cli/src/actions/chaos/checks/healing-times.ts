/** Statistics per kind of fault: how often it was injected, and the healing time when it was a round's only fault. */
export interface HealingFigure {
  readonly fault: string
  readonly times: number
  /** Number of rounds with no other fault. Only these contribute to the times. */
  readonly alone: number
  /** Longest delivery gap among clients of unaffected servers. */
  readonly silenceMs: MedianAndP99
  /** Time from the start of the fault until the cluster had healed. */
  readonly wholeMs: MedianAndP99
}

export interface MedianAndP99 {
  readonly median: number
  readonly p99: number
}

/** The part of a round's report that the statistics need. A time is undefined if it could not be measured. */
export interface TimedRound {
  /** Kinds of the faults that were injected. */
  readonly kinds: readonly string[]
  /** All scheduled faults, including skipped ones. A round with a skipped fault is not measured. */
  readonly faults: readonly string[]
  readonly wholeAfterMs: number | undefined
  readonly longestSilenceMs: number | undefined
}

export function healingFigures(rounds: readonly TimedRound[]): HealingFigure[] {
  const kinds = rounds.flatMap((round) => round.kinds)
  return [...new Set(kinds)].sort().map((fault) => {
    const alone = rounds.filter(({ kinds, faults }) => faults.length === 1 && kinds[0] === fault)
    return {
      fault,
      times: kinds.filter((kind) => kind === fault).length,
      alone: alone.length,
      silenceMs: medianAndP99(alone.flatMap(({ longestSilenceMs }) => longestSilenceMs ?? [])),
      wholeMs: medianAndP99(alone.flatMap(({ wholeAfterMs }) => wholeAfterMs ?? [])),
    }
  })
}

/** For small samples the 99th percentile is the maximum. Both results are 0 for an empty sample. */
export function medianAndP99(values: readonly number[]): MedianAndP99 {
  const sorted = [...values].sort((one, other) => one - other)
  const at = (part: number): number => sorted[Math.max(0, Math.ceil(part * sorted.length) - 1)] ?? 0
  return { median: at(0.5), p99: at(0.99) }
}
