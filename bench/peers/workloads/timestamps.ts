/**
 * Measures the rate of unique, increasing timestamps. Each mode is [connections, outstanding requests per connection].
 */
import { pause } from '../../processes.js'
import { figuresOf, watchUse } from '../machine-use.js'
import type { PeerProcesses } from '../peer-processes.js'
import type { ClockConnection, ClockSystem } from '../system.js'
import { clocks, named } from '../systems/index.js'
import type { CellOptions, Figures, Outcome } from './workload.js'

export const modes = [
  [1, 1],
  [1, 128],
  [50, 1],
  [50, 16],
] as const
/** Maximum number of samples recorded. */
const mostKept = 3_000_000
const timeoutMs = 5_000

export async function timestamps({ system, seconds = 2 }: CellOptions): Promise<Outcome> {
  const clock = named(clocks, system)
  const processes = await clock.start()
  const figures: Record<string, number | undefined> = {}
  let othersPct = 0
  try {
    for (const [connections, outstanding] of modes) {
      const measured = await measureMode(clock, processes, connections, outstanding, seconds)
      othersPct = Math.max(othersPct, measured['othersPct'] ?? 0)
      for (const [name, value] of Object.entries(measured))
        figures[`${name} ${connections}x${outstanding}`] = value
    }
    return { figures: { ...figures, othersPct, residentMb: processes.residentMb() } }
  } finally {
    await processes.end()
  }
}

async function measureMode(
  clock: ClockSystem,
  processes: PeerProcesses,
  connections: number,
  outstanding: number,
  seconds: number,
): Promise<Figures> {
  const latenciesMs = new Float32Array(mostKept)
  const values = new Float64Array(mostKept)
  let granted = 0
  let wentBack = 0
  let stopAtMs = 0
  let open = 0
  let finish = (): void => {}
  const finished = new Promise<void>((resolve) => {
    finish = resolve
  })
  const clients: { readonly connection: ClockConnection; start(): void }[] = []
  for (let k = 0; k < connections; k++) {
    /** A ring buffer with the start time of each outstanding request. */
    const askedMs = new Float64Array(outstanding)
    let head = 0
    let tail = 0
    let last = -1
    const request = (nowMs: number): void => {
      askedMs[head] = nowMs
      head = (head + 1) % outstanding
      connection.request()
    }
    const connection = await clock.connect(processes, (value) => {
      const nowMs = performance.now()
      if (granted < mostKept) {
        latenciesMs[granted] = nowMs - askedMs[tail]!
        values[granted] = value
      }
      tail = (tail + 1) % outstanding
      granted++
      if (value <= last) wentBack++
      else last = value
      if (nowMs < stopAtMs) request(nowMs)
      else if (--open === 0) finish()
    })
    clients.push({
      connection,
      start: () => {
        const nowMs = performance.now()
        for (let n = 0; n < outstanding; n++) request(nowMs)
      },
    })
  }
  await pause(150)
  const used = watchUse(processes)
  open = connections * outstanding
  stopAtMs = performance.now() + seconds * 1_000
  for (const client of clients) client.start()
  await Promise.race([finished, pause(seconds * 1_000 + timeoutMs)])
  const use = used()
  for (const { connection } of clients) connection.close()
  await pause(200)
  const kept = Math.min(granted, mostKept)
  const sorted = latenciesMs.slice(0, kept).sort()
  return {
    perSecond: granted / use.seconds,
    p50Ms: sorted[Math.floor(kept * 0.5)],
    p99Ms: sorted[Math.floor(kept * 0.99)],
    cpuPerMillion: use.servers / (granted / 1e6),
    doubled: countDoubled(values.slice(0, kept).sort()),
    wentBack,
    ...figuresOf(use),
  }
}

function countDoubled(sorted: Float64Array): number {
  let doubled = 0
  for (let k = 1; k < sorted.length; k++) if (sorted[k] === sorted[k - 1]) doubled++
  return doubled
}
