/** Formats the results of a simulation as human-readable text. */
import { describeFault, type RunResult } from '@jwp/simulator/world'
import type { FaultMix } from '@jwp/simulator/world'
import type { GuaranteeCoverage, SimulationSummary } from './tally.js'

const shownViolations = 5

export function replayCommand(seed: number, faults: FaultMix): string {
  return `jwp sim --seed ${seed}${faults === 'processes' ? '' : ` --faults ${faults}`} --trace`
}

export function linesOfFailure(seed: number, faults: FaultMix, { plan, violations }: RunResult): string[] {
  const lines = [
    `seed ${seed} violated a guarantee (${plan.servers.length} servers, ${plan.clients.length} clients); replay: ${replayCommand(seed, faults)}`,
  ]
  for (const fault of plan.faults) lines.push(`    ${milliseconds(fault.atMs)}  ${describeFault(fault)}`)
  for (const { atMs, promise, what } of violations.slice(0, shownViolations)) {
    lines.push(`  ! ${milliseconds(atMs)}  ${promise}: ${what}`)
  }
  const more = violations.length - shownViolations
  if (more > 0) lines.push(`    and ${more} more`)
  return lines
}

export function linesOfSummary(summary: SimulationSummary): string[] {
  const { seeds, failures, faults, deliveries, acknowledgedChecked, order, healedInMs } = summary
  return [
    `${seeds} runs (faults: ${faults}), ${summary.seedsPerSecond.toFixed(1)} per second`,
    `${deliveries} deliveries, ${acknowledgedChecked} acknowledged messages checked`,
    `total order guaranteed and checked in ${order.holds}; not guaranteed in ${seeds - order.holds} ` +
      `(in-sync children died ${order['in-sync children died']}, crash inside an election ` +
      `${order['crash inside an election']}, partitioned too long ${order['partitioned too long']}, two ` +
      `trees founded ${order['two trees founded']}; orders differed in ${summary.orderBrokenUnpromised} of ` +
      'these)',
    ...(order.holds < seeds
      ? [
          'where it was not guaranteed, order was still checked, except for deliveries from an abandoned branch of the log',
        ]
      : []),
    ...summary.coverage.flatMap(linesOfCoverage),
    `healed after ${Math.round(healedInMs.median)} ms (median), ${Math.round(healedInMs.most)} ms (max)`,
    ...linesOfUnchecked(summary),
    // Keep the wording of this last line stable, since scripts may match it.
    failures.length === 0
      ? 'all guarantees held'
      : `${failures.length} ${failures.length === 1 ? 'seed' : 'seeds'} violated a guarantee: ${failures.map(({ seed }) => seed).join(' ')}`,
  ]
}

function linesOfUnchecked({ coverage, faults }: SimulationSummary): string[] {
  const lines = coverage
    .filter(({ checked }) => checked === 0)
    .map(({ guarantee }) => `not checked, because every case was excused: ${guarantee}`)
  if (!faults.endsWith('outages'))
    lines.push('not checked: liveness during faults, which only the outages mixes check')
  return [...lines, 'the verdict covers only what these runs checked:']
}

function linesOfCoverage({ guarantee, unit, checked, excused }: GuaranteeCoverage): string[] {
  const reasons = Object.entries(excused).sort(([, a], [, b]) => b - a)
  const total = reasons.reduce((sum, [, count]) => sum + count, checked)
  // Rounded down, so that 100% means that nothing was excused.
  const percent = Math.floor((1_000 * checked) / total) / 10
  return [
    `  ${guarantee}: checked ${checked} of ${total} ${unit} (${percent}%)`,
    ...reasons.map(([reason, count]) => `      ${count} excused because ${reason}`),
  ]
}

const milliseconds = (ms: number): string => `${Math.round(ms)} ms`.padStart(9)
