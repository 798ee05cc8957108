/**
 * With --data, all servers are stopped at once under load, and restarted. No server is left to take over, but every
 * acknowledged message is still delivered exactly once.
 */
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

const parents: Readonly<Record<string, string | undefined>> = { a: undefined, b: 'a', c: 'a', d: 'b' }
const letters = Object.keys(parents)

test('after SIGTERM to all servers at once, acknowledged messages are delivered after the next start', async (t) => {
  const cluster = new RealCluster(t)
  const start = (letter: string) => cluster.startOnDisk(letter, parents[letter])
  await cluster.startClock()
  for (const letter of letters) await start(letter)
  const workload = new Workload(t, cluster)
  await workload.join('a', 'c', 'd')
  await workload.publishSteadily()
  for (let round = 0; round < 2; round++) {
    await workload.untilAcknowledged(100)
    const running = letters.map((letter) => cluster.server(letter))
    for (const { child } of running) child.kill('SIGTERM')
    for (const { ended } of running) t.is(await ended, 0)
    await Promise.all(letters.map(start))
    await cluster.untilOneTree(...letters)
    await workload.untilAcknowledged(100)
  }
  // Do not check the total order: the last server to stop, or the first to start, may briefly have been a root on its
  // own, as in a partition.
  await workload.assertDelivery({ wasPartitioned: true })
})
