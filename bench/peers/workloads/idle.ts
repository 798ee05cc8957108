/** Measures the CPU use of idle servers. */
import { pause } from '../../processes.js'
import { figuresOf, watchUse } from '../machine-use.js'
import { cpuSecondsOf } from '../peer-processes.js'
import { named, systems } from '../systems/index.js'
import { sum } from './warm-up.js'
import type { CellOptions, Outcome } from './workload.js'

const settleMs = 3_000

export async function idle({
  system,
  servers = 6,
  seconds = 20,
  cpuProfiles,
}: CellOptions): Promise<Outcome> {
  const processes = await named(systems, system).start(servers, 'tree', cpuProfiles)
  try {
    await pause(settleMs)
    const used = watchUse(processes)
    const before = processes.all.map(({ pid }) => cpuSecondsOf(pid))
    await pause(seconds * 1_000)
    const each = processes.all.map(({ pid, server }, k) => ({
      server,
      pct: ((cpuSecondsOf(pid) - before[k]!) / seconds) * 100,
    }))
    const serving = each.filter(({ server }) => server !== undefined)
    return {
      figures: {
        ...figuresOf(used()),
        cpuPctPerServer: sum(serving.map(({ pct }) => pct)) / serving.length,
        cpuPctMost: Math.max(...serving.map(({ pct }) => pct)),
        cpuPctHelpers: sum(each.filter(({ server }) => server === undefined).map(({ pct }) => pct)),
      },
    }
  } finally {
    await processes.end()
  }
}
