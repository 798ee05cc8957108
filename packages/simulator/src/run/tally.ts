/** Adds up the results of many simulation runs. */
import type { RunResult, Violation } from '@jwp/simulator/world'
import type { FaultMix } from '@jwp/simulator/world'

export type GuaranteeCoverage = RunResult['coverage'][number]

export interface FailedSeed {
  readonly seed: number
  readonly violations: readonly Violation[]
}

export interface SimulationSummary {
  readonly faults: FaultMix
  readonly seeds: number
  readonly failures: readonly FailedSeed[]
  /** Messages delivered to clients, over all runs. */
  readonly deliveries: number
  /** Acknowledged messages whose survival was guaranteed, and checked. */
  readonly acknowledgedChecked: number
  /** For each guarantee, in alphabetical order: how many cases were checked, how many were excused, and why. */
  readonly coverage: RunResult['coverage']
  /**
   * Counts the simulation runs in which total order was guaranteed (`holds`), and the others by the reason why it was
   * not.
   */
  readonly order: Readonly<Record<RunResult['orderPromise'], number>>
  /** Runs in which clients saw different orders while total order was not guaranteed. */
  readonly orderBrokenUnpromised: number
  /** Time from the end of the faults until the cluster converged, in simulated milliseconds. */
  readonly healedInMs: { readonly median: number; readonly most: number }
  readonly seedsPerSecond: number
}

export class Tally {
  readonly #faults: FaultMix
  readonly #startedMs = performance.now()
  readonly #failures: FailedSeed[] = []
  readonly #heals: number[] = []
  readonly #coverage = new Map<string, GuaranteeCoverage>()
  readonly #order = {
    holds: 0,
    'in-sync children died': 0,
    'crash inside an election': 0,
    'partitioned too long': 0,
    'two trees founded': 0,
  }
  #deliveries = 0
  #acknowledgedChecked = 0
  #orderBrokenUnpromised = 0

  constructor(faults: FaultMix) {
    this.#faults = faults
  }

  get count(): number {
    return this.#heals.length
  }

  get failedCount(): number {
    return this.#failures.length
  }

  add(seed: number, result: RunResult): void {
    this.#heals.push(result.healedInMs)
    this.#order[result.orderPromise]++
    this.#deliveries += result.deliveries
    this.#acknowledgedChecked += result.acknowledgedChecked
    for (const each of result.coverage)
      this.#coverage.set(each.guarantee, sumOf(each, this.#coverage.get(each.guarantee)))
    if (result.orderBrokenElsewhere) this.#orderBrokenUnpromised++
    if (result.violations.length > 0) this.#failures.push({ seed, violations: result.violations })
  }

  summary(): SimulationSummary {
    const heals = [...this.#heals].sort((a, b) => a - b)
    const elapsedMs = Math.max(1, performance.now() - this.#startedMs)
    return {
      faults: this.#faults,
      seeds: this.count,
      failures: this.#failures,
      deliveries: this.#deliveries,
      acknowledgedChecked: this.#acknowledgedChecked,
      coverage: [...this.#coverage.values()].sort((a, b) => a.guarantee.localeCompare(b.guarantee, 'en')),
      order: { ...this.#order },
      orderBrokenUnpromised: this.#orderBrokenUnpromised,
      healedInMs: { median: heals[heals.length >> 1] ?? 0, most: heals.at(-1) ?? 0 },
      seedsPerSecond: (this.count * 1_000) / elapsedMs,
    }
  }
}

function sumOf(run: GuaranteeCoverage, earlier: GuaranteeCoverage | undefined): GuaranteeCoverage {
  const excused = { ...earlier?.excused }
  for (const [reason, count] of Object.entries(run.excused)) excused[reason] = (excused[reason] ?? 0) + count
  return { ...run, checked: run.checked + (earlier?.checked ?? 0), excused }
}
