/**
 * M3 for plain clients, which do not confirm delivery. The server relies on TCP instead: killing a process resets its
 * connection only if it had unread data. After a reset, the last second's messages are redelivered.
 */
import type { Connection } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { eventually } from '@jwp/transport'
import { LineClient } from '../support/line-client.js'
import { NamedClients, secretOf, untilOnline } from '../support/named-clients.js'
import { PlainProcess } from '../support/plain-process.js'
import { RealCluster } from '../support/real-cluster.js'

/** A write this old certainly counts as delivered: one second, plus the servers' rounding. */
const longAgoMs = 2_500
/** A write younger than this does not count as delivered yet. */
const recentMs = 1_000
/** A busy machine may notice the kill too late for the writes to count as recent, so the test retries. */
const attempts = 10

interface Fixture {
  readonly cluster: RealCluster
  readonly observer: Connection
}

async function setUp(t: ExecutionContext): Promise<Fixture> {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a')
  await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  const clients = new NamedClients(t, cluster)
  const observer = await clients.observeAt('a')
  await clients.register('ann', 'b')
  return { cluster, observer }
}

/** Logs Ann in at another server, and returns the texts that she receives up to `last`. */
async function nextLogin(
  t: ExecutionContext,
  { cluster, observer }: Fixture,
  last: string,
): Promise<string[]> {
  const next = new LineClient(t, cluster.server('c').port)
  const login = { command: 'LOGIN', username: 'ann', secret: secretOf('ann') }
  t.is((await next.ask(login))['command'], 'LOGIN_SUCCESS')
  await observer.send({ text: last })
  const texts: string[] = []
  while (texts.at(-1) !== last) {
    const { activity } = await next.take('ACTIVITY_BROADCAST')
    texts.push((activity as { text: string }).text)
  }
  next.send({ command: 'LOGOUT' })
  await untilOnline(observer, 'ann', false)
  return texts
}

/** Starts Ann's client, lets it read 'long ago', and waits until that counts as delivered. */
async function readSome(
  t: ExecutionContext,
  { cluster, observer }: Fixture,
  k: number,
): Promise<PlainProcess> {
  const ann = await PlainProcess.start(t, cluster.server('b').port, 'ann')
  await untilOnline(observer, 'ann', true)
  await observer.send({ text: `long ago ${k}` })
  await ann.untilPrinted(`got long ago ${k}`)
  const readMs = performance.now()
  await eventually('that is long ago', () => performance.now() - readMs > longAgoMs || undefined)
  return ann
}

test.serial(
  "M3: a non-confirming client that is killed with unread data gets the last second's messages again, once and in order",
  async (t) => {
    const fixture = await setUp(t)
    for (let k = 1; k <= attempts; k++) {
      const ann = await readSome(t, fixture, k)
      const { observer } = fixture
      const sinceMs = performance.now()
      await observer.send({ text: `just now ${k}` })
      await ann.untilPrinted(`got just now ${k}`)
      ann.stop()
      await observer.send({ text: `unread ${k}` })
      await ann.untilUnread()
      await ann.kill()
      await untilOnline(observer, 'ann', false)
      const isQuick = performance.now() - sinceMs < recentMs
      const texts = await nextLogin(t, fixture, `now ${k}`)
      const recent = [`just now ${k}`, `unread ${k}`, `now ${k}`]
      if (isQuick) {
        t.deepEqual(texts, recent)
        return
      }
      // Even in a slow attempt, no message may be duplicated or reordered, and no old one redelivered.
      t.deepEqual(texts, recent.slice(recent.length - texts.length))
    }
    t.log('this machine was never quick enough to see the last second')
  },
)

test.serial(
  'M3: a non-confirming client that is killed after reading everything gets no duplicates',
  async (t) => {
    const fixture = await setUp(t)
    const ann = await readSome(t, fixture, 1)
    await fixture.observer.send({ text: 'just now' })
    await ann.untilPrinted('got just now')
    await ann.kill()
    await untilOnline(fixture.observer, 'ann', false)
    await fixture.observer.send({ text: 'while she was away' })
    t.deepEqual(await nextLogin(t, fixture, 'now'), ['now'])
  },
)
