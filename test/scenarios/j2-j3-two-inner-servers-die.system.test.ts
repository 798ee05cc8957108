/**
 * J2: kill b, then d; e and f reconnect to a.
 * J3: the other way round: kill d (e, f go to b), then b (e, f go to a).
 */
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

const cases = {
  'J2: an inner server and then its child die, and the grandchildren attach to the root': [
    ['b', 'a c<a d<a e<d f<d'],
    ['d', 'a c<a e<a f<a'],
  ],
  'J3: orphans prefer the nearest living ancestor': [
    ['d', 'a b<a c<a e<b f<b'],
    ['b', 'a c<a e<a f<a'],
  ],
} as const

/** How long an orphan waits for its nearest ancestor, before it takes another parent. */
const ancestorWaitMs = 400

/** Resolves with false if an overloaded machine has kept an ancestor from answering in time. */
async function run(t: ExecutionContext, deaths: (typeof cases)[keyof typeof cases]): Promise<boolean> {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('a', 'c', 'e', 'f')
  await workload.publishSteadily()

  let isOnTime = true
  for (const [name, shape] of deaths) {
    await cluster.kill(name)
    const expected = shape.split(' ')
    const letters = expected.map((word) => word[0]!)
    const actual = await eventually('each server has a living parent', async () => {
      const words = (await cluster.shape(...letters)).split(' ')
      const isAttached = (word: string): boolean =>
        word === 'a' || letters.some((up) => word.endsWith(`<${up}`))
      return words.every(isAttached) ? words : undefined
    })
    for (const word of actual.filter((each) => !expected.includes(each))) {
      const { tookMs } = (await cluster.status(word[0]!))!.search!
      t.true(tookMs >= ancestorWaitMs, `${actual.join(' ')} instead of ${shape}, after ${tookMs} ms`)
      isOnTime = false
    }
    if (!isOnTime) break
  }
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
  return isOnTime
}

for (const [title, deaths] of Object.entries(cases))
  test.serial(title, async (t) => {
    for (let attempt = 0; attempt < 4; attempt++) if (await run(t, deaths)) return
    t.fail('no ancestor has answered in time')
  })
