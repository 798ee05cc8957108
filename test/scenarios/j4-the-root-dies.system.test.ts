/**
 * J4: kill the root. Its in-sync child with the longest log takes over, and the order of succession breaks ties. No
 * acknowledged message is lost.
 */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('J4: when the root is killed under load, an in-sync child takes over and the others attach to it', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c', 'd', 'e', 'f')
  await workload.publishSteadily()

  await cluster.kill('a')
  const root = await cluster.untilOneTree('b', 'c', 'd', 'e', 'f')
  t.true(['b', 'c'].includes(root), `one of the root's children took over, not ${root}`)
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})

test("J4: if the root's children have equal logs, the first in the order of succession takes over", async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const heirs = await eventually('a has two heirs', async () => {
    const { succession = [] } = (await cluster.status('a')) ?? {}
    return succession.length === 2 ? succession.map((heir) => heir.id) : undefined
  })
  const ids = { b: (await cluster.status('b'))!.id, c: (await cluster.status('c'))!.id }

  await cluster.kill('a')
  const root = await cluster.untilOneTree('b', 'c', 'd', 'e', 'f')
  t.is(ids[root as 'b' | 'c'], heirs[0]!)
})
