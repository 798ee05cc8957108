/** A link so slow that transferring the log takes longer than every liveness timeout. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { flood } from '../support/flood.js'
import { RealCluster } from '../support/real-cluster.js'
import { ThrottledRelay } from '../support/throttled-relay.js'

test('a server joins over a link so slow that transferring the log takes seconds, and no server is declared dead', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  await cluster.startClock()
  const a = await cluster.startServer('a')
  const count = 2_000
  await flood(a.port, { count, textBytes: 4_000 })

  // One log frame takes four times the join timeout, and longer than the heartbeat timeout.
  const relay = await ThrottledRelay.to(t, a.port, { bytesPerSecond: 2_500_000, mostBytes: Infinity })
  const b = await cluster.startServer('b', 'a', [], { throughPort: relay.port })
  t.is(await cluster.shape('a', 'b'), 'a b<a', 'at the first attempt')
  t.true((await cluster.status('b'))!.log.last < count, 'the log is still on its way')
  await eventually('b has the whole log', async () =>
    (await cluster.status('b'))!.log.applied >= count ? true : undefined,
  )
  const changes = `${a.printed()}${b.printed()}`.match(
    /lost child|cannot join|orphaned|attached|joined|became root/g,
  )
  t.deepEqual(changes, ['became root', 'joined', 'attached'])
})
