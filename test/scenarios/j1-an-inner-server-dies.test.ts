/** J1: kill b; d reconnects to a, with e and f below it. */
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('J1: an inner server is killed, and its child moves to the grandparent with its whole subtree', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('a', 'c', 'd', 'e', 'f')
  await workload.publishSteadily()

  await cluster.kill('b')
  await cluster.untilShape('a c<a d<a e<d f<d')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})
