/** In strict mode, `jwp drain --exit` stops a server only if the others can commit without it. */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'

test('a drained server is not stopped while another is paused, nor after its drain is cancelled', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const token = 'the-token-of-the-operator'
  const flags = (letter: string): string[] => [
    '--strict',
    '--data',
    join(cluster.folder, letter),
    '--operator-token',
    token,
  ]
  await cluster.startServer('a', undefined, flags('a'))
  const b = await cluster.startServer('b', 'a', flags('b'))
  const c = await cluster.startServer('c', 'a', flags('c'))
  await eventually('all are members', async () => (await cluster.status('a'))?.strict?.members.length === 3)
  const drain = (port: number, ...words: string[]) =>
    cluster.start('drain', 0, ['drain', String(port), '--operator-token', token, ...words])
  const assertStopRefused = async (reason: RegExp): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${c.port}/drain`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ wish: 'leave', afterDrain: true }),
    })
    t.is(response.status, 409)
    t.regex(await response.text(), reason)
  }

  await eventually('c is drained', async () => (await drain(c.port).ended) === 0)
  const second = drain(b.port, '--exit')
  t.is(await second.ended, 1)
  t.regex(second.printed(), /cannot commit without this server/)

  b.child.kill('SIGSTOP')
  await assertStopRefused(/cannot commit without this server.*does not answer/)
  b.child.kill('SIGCONT')

  t.is(await drain(c.port, '--undo').ended, 0)
  await assertStopRefused(/cancelled/)
  await eventually('c is stopped', async () => (await drain(c.port, '--exit').ended) === 0)
  t.is(await c.ended, 0)
})
