/** F1: four servers, all children of the first; kill the first: the other three connect by themselves. */
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('F1: when the root dies, its three children form a new tree', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a')
  await Promise.all(['b', 'c', 'd'].map((letter) => cluster.startServer(letter, 'a')))
  const workload = new Workload(t, cluster)
  await workload.join('b', 'c', 'd')
  await workload.publishSteadily()

  await cluster.kill('a')
  await cluster.untilOneTree('b', 'c', 'd')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})
