/** After `await close()`, a device gets nothing again that it has handled, at whichever server it reopens. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, register } from '@jwp/client'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'

for (const fault of ['is healthy', 'stalls', 'is killed', 'never wakes', 'has a parent that stalls'])
  test(`a client's close waits until its read position is committed, when its server ${fault}`, async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    await cluster.startServer('a')
    await cluster.startServer('b', 'a')
    await cluster.startServer('c', 'b')
    const at = (...letters: string[]) => letters.map((letter) => `localhost:${cluster.server(letter).port}`)
    const ann = { username: 'ann', secret: 'pw', device: 'phone' }
    await register({ servers: at('a'), username: 'ann', secret: 'pw' })
    const publisher = await connect({ servers: at('a') })
    t.teardown(() => publisher.close({ now: true }))
    const open = async (letter: string) => {
      // With this interval, deliveries are confirmed only by `close()`.
      const connection = await connect({ servers: at(letter), ...ann, limits: { confirmEveryMs: 600_000 } })
      t.teardown(() => connection.close({ now: true }))
      const subscription = connection.subscribe('t', { durable: true })
      await subscription.ready
      return { connection, messages: subscription[Symbol.asyncIterator]() }
    }

    const first = await open('c')
    await publisher.send({ n: 1 }, { topic: 't' })
    t.like(await first.messages.next(), { value: { activity: { n: 1 } } })
    // Asking for the next message marks the first as handled.
    void first.messages.next()
    const warnings: unknown[] = []
    first.connection.on('warning', (warning) => warnings.push(warning))
    const { child } = cluster.server(fault === 'has a parent that stalls' ? 'b' : 'c')
    if (fault !== 'is healthy') child.kill('SIGSTOP')
    const ended = sleep(500).then(
      () => fault === 'never wakes' || child.kill(fault === 'is killed' ? 'SIGKILL' : 'SIGCONT'),
    )
    await first.connection.close()

    const second = await open('a')
    await ended
    await publisher.send({ n: 2 }, { topic: 't' })
    t.like(await second.messages.next(), { value: { activity: { n: 2 } } })
    t.deepEqual(warnings, [])
  })
