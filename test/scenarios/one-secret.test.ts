/** A whole cluster can share one secret, given only with -s, as in two of the designs that JWP is based on. */
import test from 'ava'
import { eventually, freePort } from '@jwp/transport'
import { join } from 'node:path'
import { RealCluster } from '../support/real-cluster.js'

test('servers given the same parent secret (-s) and no secret of their own form one tree without a shared runtime folder', async (t) => {
  const cluster = new RealCluster(t)
  const first = await freePort()
  const second = await freePort()
  const start = (letter: string, port: number, argv: string[]) => {
    const folder = { JWP_RUNTIME_DIR: join(cluster.folder, letter) }
    const server = cluster.start(letter, port, ['server', '-lp', String(port), ...argv], folder)
    cluster.servers.set(letter, server)
    return server
  }
  // A strict cluster on loopback would need a shared state folder for its record.
  start('a', first, ['-s', 'abc', '--clock', 'localhost:1', '--no-strict'])
  await cluster.untilShape('a')
  start('b', second, ['-s', 'abc', '-rh', 'localhost', '-rp', String(first)])
  await cluster.untilShape('a b<a')
  await eventually('a says which clock it uses', () =>
    cluster.server('a').printed().includes('clock: localhost:1') ? true : undefined,
  )

  const tree = cluster.start('tree', first, ['tree', '-rp', String(first), '-s', 'abc', '--json'])
  t.is(await tree.ended, 0, tree.printed())
  const { servers } = JSON.parse(tree.printed()) as { servers: { port: number }[] }
  t.deepEqual(servers.map(({ port }) => port).sort(), [first, second].sort())

  // The listen port is in use and the parent is down: the port error must appear without waiting for the parent.
  const dead = await freePort()
  const third = start('c', first, ['-rp', String(dead)])
  t.not(await third.ended, 0)
  t.regex(third.printed(), new RegExp(`port ${first} is in use`))
})
