/** A device that connects to a cut-off strict server is turned away soon, so that it tries another. */
import { defaultTiming } from '@jwp/server/core'
import { nodePlatform } from '@jwp/simulator'
import { runPlan, type WorldPlan } from '@jwp/simulator/world'
import test from 'ava'

const atMs = 2_000

const modes = {
  'with --strict': { minInSync: 2 },
  'without a flag': { minInSync: 1, recordHome: 'clock' },
} satisfies Record<string, Partial<WorldPlan>>

/** The first connects after the server has paused, and the second after it has sent its clients away. */
const startsMs = { early: atMs + 1_400, late: atMs + 4_000 }

for (const [mode, ofMode] of Object.entries(modes))
  test(`a cut-off server turns new devices away, ${mode}`, (t) => {
    const plan: WorldPlan = {
      seed: 1,
      servers: [0, 1, 2].map((k) => ({
        name: `s${k}`,
        remote: k === 0 ? undefined : 's0',
        startAtMs: 200 * k,
        skewMs: 0,
        disk: true,
      })),
      clients: [],
      mqttClients: Object.entries(startsMs).map(([name, startAtMs]) => ({
        name,
        startAtMs,
        version: 5,
        subscriptions: [],
        deliversOn: 'publish',
        servers: ['s2'],
      })),
      faults: [
        { kind: 'partition', atMs, forMs: 6_000, side: ['s2'], against: ['s0', 's1'], direction: 'both' },
      ],
      maxChildren: 8,
      codec: false,
      network: { latencyMs: [1, 2], jitter: 0 },
      timing: defaultTiming,
      harmMs: 8_000,
      healWithinMs: 30_000,
      ...ofMode,
    }
    // A device sends another CONNECT only after the server has closed its connection.
    const attempts = { early: 0, late: 0 }
    const { violations } = runPlan(plan, nodePlatform, (world) => ({
      mqttSends: ({ plan: { name, startAtMs } }, packet) => {
        if (packet.type === 'connect' && world.elapsedMs < startAtMs + 2_000)
          attempts[name as keyof typeof attempts]++
      },
    }))
    t.deepEqual(violations, [])
    t.true(attempts.early > 1 && attempts.late > 1, JSON.stringify(attempts))
  })
