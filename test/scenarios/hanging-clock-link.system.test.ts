/** A root reconnects when the connection to its only clock dies silently. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { HangingRelay } from '../support/hanging-relay.js'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

test('a root replaces a hanging connection to its clock', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  const clock = await cluster.startClock()
  const relay = await HangingRelay.before(t, clock.port)
  cluster.clockAddresses = `127.0.0.1:${relay.port}`
  const { port } = await cluster.startServer('a')
  const client = new LineClient(t, port)
  await client.ask({ command: 'LOGIN', username: 'anonymous' })
  let n = 0
  const untilMode = (wanted: string): Promise<true> =>
    eventually(`the root's time is ${wanted}`, async () => {
      client.send({ command: 'ACTIVITY_MESSAGE', activity: { n: ++n } })
      // A new root reports the mode `clock` even before it has connected to the clock server, so also require a
      // connection.
      const isPossible = wanted === 'hybrid' || relay.connections > 0
      return isPossible && (await cluster.status('a'))?.clock.mode === wanted ? true : undefined
    })
  await untilMode('clock')
  t.is(relay.connections, 1)
  for (let times = 0; times < 2; times++) {
    relay.hang()
    await untilMode('hybrid')
    await untilMode('clock')
    t.is(relay.connections, 1)
  }
})
