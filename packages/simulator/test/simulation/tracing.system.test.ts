/** Message tracing: servers report truthfully, and tracing does not affect the guarantees. */
import test from 'ava'
import { faultMixes, nodePlatform, type FaultMix } from '@jwp/simulator'
import { drawPlan, runPlan, type Observer, type RunResult, type WorldPlan } from '@jwp/simulator/world'

const plan = (seed: number, faults: FaultMix): WorldPlan => ({
  ...drawPlan(seed, faultMixes[faults]),
  tracedPerSecond: 20,
})

const broken = ({ violations }: RunResult): string[] =>
  violations.map(({ promise, what }) => `${promise}: ${what}`)

test('without faults, all servers trace the same messages, and exactly one reports assigning each log index', (t) => {
  let messages = 0
  for (let seed = 1; seed <= 3; seed++) {
    const tellers = new Map<number, string[]>()
    const placed = new Map<number, number>()
    /** A server does not trace the messages in its initial snapshot. */
    const first = new Map<string, number>()
    const collector: Observer = {
      serverTraces: ({ host }, word) => {
        if (word.says === 'begins') return
        if (!first.has(host)) first.set(host, word.timestamp)
        tellers.set(word.timestamp, [...(tellers.get(word.timestamp) ?? []), host])
        if (word.isPlacedHere) placed.set(word.timestamp, (placed.get(word.timestamp) ?? 0) + 1)
      },
    }
    const traced = runPlan(plan(seed, 'none'), nodePlatform, () => collector)
    t.deepEqual(broken(traced), [])
    t.is(first.size, traced.plan.servers.length)
    for (const [timestamp, names] of tellers) {
      messages++
      const following = [...first].filter(([, from]) => from <= timestamp).map(([host]) => host)
      t.deepEqual(names.sort(), following.sort(), `seed ${seed}, ${timestamp}`)
      t.is(placed.get(timestamp), 1)
    }
  }
  t.true(messages > 50, `${messages} messages were followed`)
})

test('under all faults, servers report only trace steps that have happened', (t) => {
  let judged = 0
  for (let seed = 1; seed <= 8; seed++) {
    const result = runPlan(plan(seed, 'all'), nodePlatform)
    t.deepEqual(broken(result), [], `seed ${seed}`)
    judged += result.traced
  }
  t.true(judged > 100, `${judged} passages were judged`)
})
