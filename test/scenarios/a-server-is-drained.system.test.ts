/** Under load one server after the other is drained and stopped, the root first, and no client notices. */
import test from 'ava'
import { Audience } from '../support/audience.js'
import { RealNetwork } from '../support/real-network.js'

test('the root, an inner server and a leaf are drained and stopped without message loss', async (t) => {
  const network = new RealNetwork(t)
  await network.startSix()
  const audience = new Audience(t, network)
  await audience.join('a', 'a', 'b', 'd', 'f')
  await audience.publishSteadily()
  const drain = async (...words: string[]): Promise<string> => {
    const command = network.start('drain', 0, ['drain', ...words])
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }

  t.regex(await drain(String(network.server('a').port)), /is drained: safe to stop\n$/)
  const { role, clients, children, draining } = (await network.status('a'))!
  t.deepEqual(
    { role, clients, children, draining },
    { role: 'child', clients: 0, children: [], draining: true },
  )
  t.regex(await drain(String(network.server('a').port), '--exit'), /has stopped\n$/)
  t.is(await network.server('a').ended, 0)
  for (const letter of ['d', 'f']) {
    await drain(`localhost:${network.server(letter).port}`, '--exit')
    t.is(await network.server(letter).ended, 0)
  }
  await network.untilOneTree('b', 'c', 'e')
  await audience.untilAcknowledged(50)
  await audience.judge()
})
