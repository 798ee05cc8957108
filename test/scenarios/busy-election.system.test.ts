/** A lost server's clients reconnect to the others just as its children poll them, so the polls wait to be accepted. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { DelayRelay } from '../support/delay-relay.js'
import { flood } from '../support/flood.js'
import { RealCluster } from '../support/real-cluster.js'

const queueMs = 1_700

for (const signal of ['SIGKILL', 'SIGTERM'] as const)
  test(`heirs that are slow to accept connections elect one root after the old one's ${signal}`, async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    const root = await cluster.startServer('a')
    const relays: DelayRelay[] = []
    for (const letter of ['b', 'c']) {
      const relay = await DelayRelay.to(t, await cluster.portFor(letter), 0)
      await cluster.startServer(letter, 'a', ['--advertise', `localhost:${relay.port}`])
      relays.push(relay)
    }
    for (const letter of ['b', 'c'])
      await eventually(`${letter} knows both heirs`, async () =>
        (await cluster.status(letter))?.succession.length === 2 ? true : undefined,
      )

    for (const relay of relays) relay.queueMs = queueMs
    root.child.kill(signal)
    await cluster.untilOneTree('b', 'c')
    t.is(['b', 'c'].filter((letter) => cluster.server(letter).printed().includes('became root')).length, 1)
  })

test('an orphan waits for a root that is slow to accept connections', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const relay = await DelayRelay.to(t, await cluster.portFor('a'), 0)
  await cluster.startServer('a', undefined, ['--advertise', `localhost:${relay.port}`])
  await cluster.startServer('b', 'a', [], { throughPort: relay.port })
  const leaf = await cluster.startServer('c', 'b')
  // A server with an empty log waits longer anyway.
  await flood(leaf.port, { count: 1, textBytes: 10 })
  await eventually('c has a log', async () => ((await cluster.status('c'))?.log.applied ? true : undefined))

  relay.queueMs = queueMs
  await cluster.kill('b')
  await eventually('c has found a parent or become root', () =>
    /lost its parent[^]*(attached to|became root)/.test(leaf.printed()) ? true : undefined,
  )
  t.notRegex(leaf.printed(), /became root/)
})
