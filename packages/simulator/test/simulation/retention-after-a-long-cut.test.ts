/** Both sides of a partition change policies and retained messages, and stay apart for longer than the log is kept. */
import type { PolicyLimits } from '@jwp/protocol'
import { nodePlatform } from '@jwp/simulator'
import { World } from '@jwp/simulator/world'
import test from 'ava'
import { longCutPlan } from '../support/long-cut-plan.js'

test('after a merge all servers have both sides’ policies, and of concurrent changes the longer retention', (t) => {
  const world = new World(longCutPlan, nodePlatform, [])
  const set = (server: number, filter: string, limits?: PolicyLimits): void => {
    const change = limits === undefined ? ({ does: 'remove' } as const) : ({ does: 'set', limits } as const)
    world
      .alive()
      [server]!.receive({ type: 'change-retention', request: 0, change: { ...change, filter, by: '' } })
  }
  world.advance(2_000)
  for (const half of [0, 2]) set(half, `removed/${half}`, { messages: 1 })
  world.advance(7_000)
  for (const half of [0, 2]) {
    set(half, `removed/${half}`)
    set(half, `contested/${half}`, { messages: 9 })
    set(2 - half, `contested/${half}`, { messages: 3 })
  }
  world.advance(30_000)
  for (const { core } of world.alive())
    t.deepEqual(
      core
        .inspect()
        .retention()
        .policies.map(({ filter, messages }) => `${filter} ${messages}`),
      ['contested/0 9', 'contested/2 9'],
    )
})
