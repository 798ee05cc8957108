/** A subscription that a device has not opened keeps its backlog, whatever happens to the servers and whichever release runs. */
import { join } from 'node:path'
import * as current from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const account = { username: 'ann', secret: 'horse' }
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, k) => from + k)

/** Sets up a device with the durable filters `a` and `b`. 1,100 messages wait on `b`, then one on `a`. */
async function deviceAt(t: ExecutionContext, servers: string[]) {
  const connect = async (library = current): Promise<current.Connection> => {
    const connection = await library.connect({ servers, ...account, device: 'phone' })
    t.teardown(() => connection.close({ now: true }))
    return connection
  }
  const publish = async (topic: string, numbers: number[]): Promise<void> => {
    const publisher = await current.connect({ servers })
    await Promise.all(numbers.map((k) => publisher.send({ k }, { topic })))
    await publisher.close()
  }
  const read = async (filter: string, count: number, library = current): Promise<unknown[]> => {
    const connection = await connect(library)
    const taken: unknown[] = []
    for await (const { activity } of connection.subscribe(filter, { durable: true })) {
      if (taken.push(activity['k']) < count) continue
      // An earlier release confirms the message at which a loop is left.
      if (library !== current) break
      void connection.close()
    }
    await connection.close()
    // Wait for the logout to be logged: a later login at the same server is logged after it.
    await (await connect()).close()
    return taken
  }
  await current.register({ servers, ...account })
  const first = await connect()
  await first.subscribe(['a', 'b'], { durable: true }).ready
  await first.close()
  await publish('b', range(0, 1_100))
  await publish('a', [0])
  t.deepEqual(await read('a', 1), [0])
  return { publish, read }
}

const addressesOf = (cluster: RealCluster, ...letters: string[]): Promise<string[]> =>
  Promise.all(letters.map(async (letter) => `localhost:${await cluster.portFor(letter)}`))

test.serial(
  'the cursors of durable subscriptions survive a failover, a restart from disk and a restore',
  async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    await cluster.startServer('a')
    await cluster.startOnDisk('b', 'a')
    const { publish, read } = await deviceAt(t, await addressesOf(cluster, 'b', 'a', 'r'))
    const check = async (round: number): Promise<void> => {
      await publish('a', [round + 1])
      t.deepEqual(await read('a', 1), [round + 1])
      t.deepEqual(await read('b', 100), range(100 * round, 100 * round + 100))
    }
    await cluster.kill('a')
    await check(0)

    await cluster.kill('b')
    await cluster.startOnDisk('b')
    await check(1)

    const file = join(cluster.folder, 'cluster.backup')
    t.is(await cluster.start('backup', 0, ['backup', file, '-rp', String(cluster.server('b').port)]).ended, 0)
    await cluster.kill('b')
    t.is(
      await cluster.start('restore', 0, ['restore', file, '--data', join(cluster.folder, 'data-r')]).ended,
      0,
    )
    await cluster.startOnDisk('r')
    await check(2)
  },
)

test.serial(
  'a client of an earlier release gets the backlog of a durable filter that was left unread exactly once',
  async (t) => {
    const released = (await import((await buildOf('1e06946f')).client)) as typeof current
    const cluster = new RealCluster(t)
    await cluster.startClock()
    await cluster.startServer('a')
    const { publish, read } = await deviceAt(t, await addressesOf(cluster, 'a'))
    t.deepEqual(await read('b', 600, released), range(0, 600))
    t.deepEqual(await read('b', 500, released), range(600, 1_100))
    await publish('b', [1_100])
    await publish('a', [1])
    t.deepEqual([await read('b', 1), await read('a', 1)], [[1_100], [1]])
  },
)
