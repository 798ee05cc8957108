/**
 * `jwp sim`: runs one simulation per seed, in sequence, and summarises the results. A seed that violates a guarantee is
 * printed with its fault schedule and the command that replays it.
 */
import { visibleJson } from '@jwp/protocol'
import {
  drawPlan,
  firstViolation,
  runPlan,
  shrinkPlan,
  Transcript,
  type Observer,
  type RunResult,
  type World,
  type WorldPlan,
} from '@jwp/simulator/world'
import { faultMixes, type FaultMix } from '@jwp/simulator/world'
import { nodePlatform } from './node-platform.js'
import { linesOfFailure, linesOfSummary } from './simulation-lines.js'
import { Tally, type SimulationSummary } from './tally.js'

export interface SimulationOptions {
  /** The first seed to run. Default 1. */
  readonly firstSeed?: number
  /** How many seeds, from `firstSeed` on. Default 100. */
  readonly seeds?: number
  /** The fault mix. Default `processes`. */
  readonly faults?: FaultMix
  /** Print each run's events with their time and process. Heartbeats and similar traffic are left out. */
  readonly trace?: boolean
  /** Minimise a failing run while it still violates the same guarantee, and print (or trace) the minimised run. */
  readonly shrink?: boolean
  /** Receives the transcript of each failing run (the minimised run, with `shrink`). */
  readonly keepTranscript?: (seed: number, lines: readonly string[]) => void
  /** Print one JSON object at the end and nothing else. */
  readonly json?: boolean
  /** Receives every line of output, without its line break. Default: standard output. */
  readonly write?: (line: string) => void
  /** Called after each seed. */
  readonly onProgress?: (progress: SimulationProgress) => void
  /** Aborting stops the simulation after the current seed. The summary covers the seeds that ran. */
  readonly signal?: AbortSignal
}

export interface SimulationProgress {
  readonly seed: number
  readonly done: number
  readonly of: number
  readonly failed: number
}

export interface SimulationOutcome extends SimulationSummary {
  /** 0 if every guarantee held in every run, 1 otherwise. */
  readonly exitCode: 0 | 1
}

/** How often to yield to the event loop for signals and timers. Runs are too short to yield after each. */
const yieldEveryMs = 50
/** Bounds the time spent shrinking: a run takes a few tenths of a second at most. */
const maxShrinkRuns = 400

export async function runSimulation(options: SimulationOptions = {}): Promise<SimulationOutcome> {
  const { firstSeed = 1, seeds = 100, faults = 'processes', trace = false, json = false } = options
  const out = options.write ?? ((line: string) => void process.stdout.write(`${line}\n`))
  // Escapes invisible characters, which simulated usernames can contain.
  const write = (line: string): void => {
    out(visibleJson(line))
  }
  const tally = new Tally(faults)
  let yieldedMs = performance.now()
  for (let seed = firstSeed; seed < firstSeed + seeds && options.signal?.aborted !== true; seed++) {
    const watch = (world: World): Observer => (trace && !json ? new Transcript(world, write) : {})
    const plan = drawPlan(seed, faultMixes[faults])
    const result = options.shrink === true ? runShrunk(plan, watch) : runPlan(plan, nodePlatform, watch)
    tally.add(seed, result)
    if (!json && result.violations.length > 0) linesOfFailure(seed, faults, result).forEach(write)
    if (result.violations.length > 0) options.keepTranscript?.(seed, transcriptOf(result.plan))
    options.onProgress?.({ seed, done: tally.count, of: seeds, failed: tally.failedCount })
    if (performance.now() - yieldedMs > yieldEveryMs) {
      await new Promise((resolve) => setImmediate(resolve))
      yieldedMs = performance.now()
    }
  }
  const summary = tally.summary()
  if (json) write(JSON.stringify(summary))
  else linesOfSummary(summary).forEach(write)
  return { ...summary, exitCode: summary.failures.length === 0 ? 0 : 1 }
}

function transcriptOf(plan: WorldPlan): string[] {
  const lines: string[] = []
  runPlan(plan, nodePlatform, (world) => new Transcript(world, (line) => lines.push(line)))
  return lines
}

function runShrunk(plan: WorldPlan, watch: (world: World) => Observer): RunResult {
  const promise = firstViolation(plan, nodePlatform)?.promise
  const fails = (smaller: WorldPlan): boolean => firstViolation(smaller, nodePlatform)?.promise === promise
  const smallest = promise === undefined ? plan : shrinkPlan(plan, fails, maxShrinkRuns)
  return runPlan(smallest, nodePlatform, watch)
}
