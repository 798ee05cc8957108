/** Under load one server after the other is drained and stopped, the root first, and no client notices. */
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

test('the root, an inner server and a leaf are drained and stopped without message loss', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  const workload = new Workload(t, cluster)
  await workload.join('a', 'a', 'b', 'd', 'f')
  await workload.publishSteadily()
  const drain = async (...words: string[]): Promise<string> => {
    const command = cluster.start('drain', 0, ['drain', ...words])
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }

  t.regex(await drain(String(cluster.server('a').port)), /is drained: safe to stop\n$/)
  const { role, clients, children, draining } = (await cluster.status('a'))!
  t.deepEqual(
    { role, clients, children, draining },
    { role: 'child', clients: 0, children: [], draining: true },
  )
  t.regex(await drain(String(cluster.server('a').port), '--exit'), /has stopped\n$/)
  t.is(await cluster.server('a').ended, 0)
  for (const letter of ['d', 'f']) {
    await drain(`localhost:${cluster.server(letter).port}`, '--exit')
    t.is(await cluster.server(letter).ended, 0)
  }
  await cluster.untilOneTree('b', 'c', 'e')
  await workload.untilAcknowledged(50)
  await workload.assertDelivery()
})
