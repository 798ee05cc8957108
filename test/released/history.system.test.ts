/** `connection.history()` at a released server, which lacks the feature. */
import { connect, Refused } from '@jwp/client'
import test from 'ava'
import { RealNetwork } from '../support/real-network.js'
import { buildOf } from '../support/releases.js'

test('history fails clearly at a server of cc1a9ffd, and the connection stays usable', async (t) => {
  const { jwp: program } = await buildOf('cc1a9ffd')
  const network = new RealNetwork(t)
  const { port } = await network.startServer('a', undefined, [], { program })
  const connection = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => connection.close({ now: true }))
  await t.throwsAsync(connection.history('chat/#'), {
    instanceOf: Refused,
    code: 'unknown-command',
    message: /does not support history/,
  })
  await t.notThrowsAsync(connection.send({ text: 'hello' }))
})
