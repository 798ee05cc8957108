/** Two operators change rules in two halves of a network, which stay apart for longer than the log is kept. */
import { verdictOf, type Verdict } from '@jwp/protocol'
import { nodePlatform } from '@jwp/simulator'
import { World } from '@jwp/simulator/world'
import test from 'ava'
import { longCutPlan } from '../support/long-cut-plan.js'

test('what either half has said holds in the whole network, and of two changes of one rule the stricter', (t) => {
  const world = new World(longCutPlan, nodePlatform, [])
  const say = (server: number, verdict: Verdict, filter: string): void => {
    const change = { who: 'everyone', may: 'subscribe', filter, verdict } as const
    world.alive()[server]!.receive({ type: 'change-access', request: 0, change })
  }
  world.advance(2_000)
  for (const half of [0, 2]) say(half, 'deny', `opened/${half}`)
  world.advance(7_000)
  for (const half of [0, 2]) {
    say(half, 'allow', `opened/${half}`)
    say(half, 'deny', `contested/${half}`)
    say(2 - half, 'allow', `contested/${half}`)
  }
  world.advance(30_000)
  for (const { core } of world.alive()) {
    const rules = core
      .inspect()
      .access()
      .map((row) => `${verdictOf(row)} ${row.filter}`)
    t.deepEqual(rules.sort(), ['allow opened/0', 'allow opened/2', 'deny contested/0', 'deny contested/2'])
  }
})
