/** The form of a condition under which the rehearsal's audit allows a finding. */
import type { Finding, FindingKind } from './findings.js'
import type { Reach } from './reach.js'

export interface Circumstances {
  readonly reaches: readonly Reach[]
  readonly retentionMs: number
}

export interface Allowance {
  readonly condition: string
  covers(finding: Finding, circumstances: Circumstances): boolean
}

export function allowance<Kind extends FindingKind>(
  kinds: readonly Kind[],
  condition: string,
  holds: (finding: Finding<Kind>, circumstances: Circumstances) => boolean,
): Allowance {
  return {
    condition,
    covers: (finding, circumstances) =>
      kinds.includes(finding.kind as Kind) && holds(finding as Finding<Kind>, circumstances),
  }
}

/** An allowance that one fault must justify. */
export const faultAllowance = <Kind extends FindingKind>(
  kinds: readonly Kind[],
  condition: string,
  holds: (finding: Finding<Kind>, reach: Reach) => boolean,
): Allowance =>
  allowance(kinds, condition, (finding, { reaches }) => reaches.some((reach) => holds(finding, reach)))
