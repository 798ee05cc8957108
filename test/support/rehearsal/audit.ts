/** Judges a rehearsal by what its clients saw. A finding is a violation unless an allowance of the run's mode covers it. */
import { availableModeAllowances } from './available-mode-allowances.js'
import { commonAllowances } from './common-allowances.js'
import { connectionAllowances } from './connection-allowances.js'
import { overlap, type Finding, type Wait } from './findings.js'
import { libraryFindings } from './library-findings.js'
import { longestWaitMs } from './limits.js'
import { messageFindings } from './message-findings.js'
import type { InjectedFault, Observation } from './observations.js'
import { Reach } from './reach.js'
import { longestStallDuring, longStalls, stallsOf } from './stalls.js'
import { stateFindings } from './state-findings.js'
import { Timelines } from './timelines.js'
import { delays, waitsOf } from './waits.js'
import { willFindings } from './will-findings.js'

export interface Conditions {
  readonly isStrict: boolean
  readonly retentionMs: number
  readonly faults: readonly InjectedFault[]
}

export interface Verdict {
  readonly clients: number
  readonly messages: number
  readonly receipts: number
  readonly violations: readonly Finding[]
  /** The number of allowed findings, by kind and condition. */
  readonly allowed: ReadonlyMap<string, number>
  /** For each fault, each client's longest wait. */
  readonly interruptionsMs: readonly ReadonlyMap<string, number>[]
  /** For each fault, the longest time without a commit. */
  readonly stallsMs: readonly number[]
}

export function audit(
  observations: readonly Observation[],
  { isStrict, retentionMs, faults }: Conditions,
): Verdict {
  const timelines = new Timelines(observations)
  const reaches = faults.map((fault) => new Reach(fault, isStrict))
  const waits = [...waitsOf(timelines)]
  const stalls = stallsOf(timelines, reaches)
  const allowances = [
    ...commonAllowances,
    ...connectionAllowances,
    ...(isStrict ? [] : availableModeAllowances),
  ]
  const violations = [] as Finding[]
  const allowed = new Map<string, number>()
  for (const finding of [
    ...messageFindings(timelines),
    ...delays(waits),
    ...longStalls(stalls),
    ...willFindings(timelines, reaches),
    ...stateFindings(timelines),
    ...libraryFindings(timelines),
  ]) {
    const allowance = allowances.find((each) => each.covers(finding, { reaches, retentionMs }))
    const key = `${finding.kind}: ${allowance?.condition}`
    if (allowance === undefined) violations.push(finding)
    else allowed.set(key, (allowed.get(key) ?? 0) + 1)
  }
  const clients = [...timelines.clients.values()]
  return {
    clients: clients.filter(({ connections }) => connections.length > 0).length,
    messages: [...timelines.streams.values()].reduce((sum, { length }) => sum + length, 0),
    receipts: clients.reduce((sum, { receipts }) => sum + receipts.length, 0),
    violations: violations.sort((a, b) => a.toMs - b.toMs),
    allowed,
    interruptionsMs: interruptions(waits, faults),
    stallsMs: reaches.map((reach) => longestStallDuring(stalls, reach)),
  }
}

/** A wait counts for the first fault from which the clients had not recovered when it began. */
function interruptions(waits: readonly Wait[], faults: readonly InjectedFault[]): Map<string, number>[] {
  const longest = faults.map(() => new Map<string, number>())
  for (const wait of waits) {
    const k = faults.findIndex(({ fromMs, toMs }) =>
      overlap(wait, { fromMs, toMs: toMs + longestWaitMs.healthy }),
    )
    for (const { name } of wait.clients)
      longest[k]?.set(name, Math.max(longest[k].get(name) ?? 0, wait.toMs - wait.fromMs))
  }
  return longest
}
