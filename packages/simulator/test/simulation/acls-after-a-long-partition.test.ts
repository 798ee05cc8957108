/** Two operators change ACL rules on the two sides of a partition that outlasts the log's retention. */
import { verdictOf, type Verdict } from '@jwp/protocol'
import { nodePlatform } from '@jwp/simulator'
import { World } from '@jwp/simulator/world'
import test from 'ava'
import { longPartitionPlan } from '../support/long-partition-plan.js'

test('after a partition heals, the ACL changes of both sides apply, and the stricter of two conflicting changes wins', (t) => {
  const world = new World(longPartitionPlan, nodePlatform, [])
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
