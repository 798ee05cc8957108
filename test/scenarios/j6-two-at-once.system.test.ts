/** J6: two servers die at once: a server and its parent, or the root and its designated successor. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('J6: the cluster recovers when a server and its parent die together', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('a', 'c', 'e', 'f')
  await workload.publishSteadily()

  await cluster.kill('b', 'd')
  await cluster.untilShape('a c<a e<a f<a')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})

test('J6: the cluster recovers when the root and its designated successor die together', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('d', 'e', 'f')
  await workload.publishSteadily()
  const ids = { b: (await cluster.status('b'))!.id, c: (await cluster.status('c'))!.id }
  const first = await eventually('a has two heirs', async () => {
    const { succession = [] } = (await cluster.status('a')) ?? {}
    return succession.length === 2 ? succession[0]!.id : undefined
  })
  const [heir, other] = first === ids.b ? ['b', 'c'] : ['c', 'b']

  await cluster.kill('a', heir)
  const root = await cluster.untilOneTree(other, 'd', 'e', 'f')
  t.is(root, other, 'the heir that is left takes over')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})
