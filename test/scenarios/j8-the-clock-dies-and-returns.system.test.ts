/** J8: the clock is killed and restarted: timestamps never repeat or go back, nothing is lost. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('J8: the cluster keeps running without its clock, and timestamps still increase when it returns', async (t) => {
  const cluster = new RealCluster(t)
  const clock = await cluster.startClock()
  await cluster.startServer('a')
  await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  await workload.publishSteadily()
  const mode = async (wanted: string): Promise<true | undefined> =>
    (await cluster.status('a'))?.clock.mode === wanted ? true : undefined

  for (let round = 0; round < 2; round++) {
    cluster.clock!.child.kill('SIGKILL')
    await cluster.clock!.ended
    await eventually('the root says that it has no clock', () => mode('hybrid'))
    await workload.untilAcknowledged(20)
    await cluster.startClock()
    await eventually('the root has its clock back', () => mode('clock'))
    await workload.untilAcknowledged(20)
  }
  t.not(cluster.clock, clock)
  await workload.assertDelivery()
})
