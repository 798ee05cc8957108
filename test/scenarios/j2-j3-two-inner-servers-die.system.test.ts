/**
 * J2: kill b, then d; e and f reconnect to a.
 * J3: the other way round: kill d (e, f go to b), then b (e, f go to a).
 */
import test from 'ava'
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

for (const [title, deaths] of Object.entries(cases)) {
  test.serial(title, async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startSix()
    const workload = new Workload(t, cluster)
    await workload.join('a', 'c', 'e', 'f')
    await workload.publishSteadily()

    for (const [name, shape] of deaths) {
      await cluster.kill(name)
      await cluster.untilShape(shape)
    }
    await workload.untilAcknowledged(20)
    await workload.assertDelivery()
  })
}
