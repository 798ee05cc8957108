/**
 * J5: the root's second child dies, then its first child, then the root. This order triggers a known bug in one of the
 * designs that JWP is based on.
 */
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('J5: with more than three servers, failover contacts stay correct while servers die one after another', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('d', 'e', 'f')
  await workload.publishSteadily()

  await cluster.kill('c')
  await cluster.untilShape('a b<a d<b e<d f<d')
  await cluster.kill('b')
  await cluster.untilShape('a d<a e<d f<d')
  await cluster.kill('a')
  await cluster.untilShape('d e<d f<d')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})
