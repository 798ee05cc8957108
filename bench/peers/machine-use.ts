/** Measures the CPU use of the servers, the load generator and all other processes during a benchmark. */
import { existsSync, readFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { pause } from '../processes.js'
import type { PeerProcesses } from './peer-processes.js'

const statFile = '/proc/stat'
const glanceMs = 300
/** The machine counts as quiet when its idle fraction exceeds this. */
const quietShare = 0.92

export interface Use {
  readonly seconds: number
  /** CPU seconds used by the load generator. */
  readonly generator: number
  readonly servers: number
  /** CPU seconds by server index, starting with the root. */
  readonly byServer: readonly number[]
  readonly hottest: number
  readonly idleShare: number
  /** Mean number of cores used by unrelated processes. */
  readonly othersCores: number
  /** Mean resident memory per server, at the end of the measurement. */
  readonly residentMb: number
}

/** The CPU and memory use that every benchmark run reports. Percentages are of one core. */
export interface UseFigures {
  readonly residentMb: number
  readonly serverCpuPct: number
  readonly hottestServerPct: number
  readonly generatorCpuPct: number
  readonly othersPct: number
}

/** Whether the system reports CPU use through /proc. */
export const isMeasurable = (): boolean => existsSync(statFile)

/** @returns a function that reports the resources used since this call */
export function watchUse(processes: PeerProcesses): () => Use {
  const generatorBefore = process.cpuUsage()
  const before = processes.cpuSeconds()
  const startMs = performance.now()
  const machineBefore = readMachine()
  return () => {
    const { user, system } = process.cpuUsage(generatorBefore)
    const generator = (user + system) / 1e6
    const each = processes.cpuSeconds().map((seconds, k) => seconds - (before[k] ?? 0))
    const servers = each.reduce((sum, one) => sum + one, 0)
    const seconds = (performance.now() - startMs) / 1_000
    const idleShare = idleSince(machineBefore)
    const busyCores = cpus().length * (1 - idleShare)
    return {
      seconds,
      generator,
      servers,
      byServer: each.filter((_, k) => processes.all[k]?.server !== undefined),
      hottest: Math.max(0, ...each),
      idleShare,
      othersCores: Math.max(0, busyCores - (generator + servers) / seconds),
      residentMb: processes.residentMb(),
    }
  }
}

export function figuresOf({
  seconds,
  generator,
  servers,
  hottest,
  othersCores,
  residentMb,
}: Use): UseFigures {
  return {
    residentMb,
    serverCpuPct: (100 * servers) / seconds,
    hottestServerPct: (100 * hottest) / seconds,
    generatorCpuPct: (100 * generator) / seconds,
    othersPct: 100 * othersCores,
  }
}

/** Names the saturated resource. If it is the generator, the result understates the system under test. */
export function bottleneck({ seconds, generator, hottest, idleShare }: Use): string {
  if (generator / seconds >= 0.85) return 'generator'
  if (hottest / seconds >= 0.88) return 'one server'
  return idleShare <= 0.1 ? 'machine' : 'window'
}

/**
 * Waits until the machine is idle, for at most `limitSeconds`.
 * @returns whether it became idle
 */
export async function untilQuiet(limitSeconds: number): Promise<boolean> {
  const end = performance.now() + limitSeconds * 1_000
  for (;;) {
    const before = readMachine()
    await pause(glanceMs)
    if (idleSince(before) > quietShare) return true
    if (performance.now() >= end) return false
  }
}

interface Machine {
  readonly idle: number
  readonly all: number
}

function readMachine(): Machine {
  const [line = ''] = readFileSync(statFile, 'utf8').split('\n', 1)
  const times = line.trim().split(/\s+/).slice(1, 9).map(Number)
  return { idle: (times[3] ?? 0) + (times[4] ?? 0), all: times.reduce((sum, one) => sum + one, 0) }
}

function idleSince(before: Machine): number {
  const now = readMachine()
  return (now.idle - before.idle) / Math.max(1, now.all - before.all)
}
