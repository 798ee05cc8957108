/** In a file of its own: this test catches all exceptions of its process, and must not catch those of other tests. */
import test from 'ava'
import { connect } from '@jwp/client'
import { until } from '@jwp/transport'
import { addressOf, collectTexts, start } from '../support/real-tree.js'
import { ScriptedServer } from '../support/scripted-server.js'

test.serial(
  "a listener's exception surfaces as an uncaught exception, and the connection keeps working",
  async (t) => {
    const server = await ScriptedServer.start()
    t.teardown(() => server.stop())
    const connection = await connect({ servers: [server.address] })
    const unexpected = new Promise<unknown>((resolve) => {
      process.setUncaughtExceptionCaptureCallback(resolve)
    })
    connection.once('broadcast', () => {
      throw new Error('a bug in the listener')
    })
    t.like(await connection.send({ text: 'one' }), { id: 1 })
    t.like(await unexpected, { message: 'a bug in the listener' })
    process.setUncaughtExceptionCaptureCallback(null)
    t.like(await connection.send({ text: 'two' }), { id: 2 })
    await connection.close()
  },
)

test.serial('listeners that throw stop neither loops nor close', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const connection = await connect({ servers: addressOf(server) })
  const thrown: string[] = []
  process.setUncaughtExceptionCaptureCallback((error) => thrown.push((error as Error).message))
  t.teardown(() => process.setUncaughtExceptionCaptureCallback(null))
  for (const event of ['broadcast', 'closed'] as const)
    connection.on(event, () => {
      throw new Error(event)
    })
  const next = connection[Symbol.asyncIterator]().next()
  await connection.send({ text: 'one' })
  t.like(await next, { value: { activity: { text: 'one' } } })
  await connection.close()
  await until(() => thrown.length === 2, 'both exceptions')
  t.deepEqual(thrown, ['broadcast', 'closed'])
})

test.serial('removeAllListeners affects neither buffered broadcasts nor close', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const connection = await connect({ servers: addressOf(server) })
  await connection.send({ text: 'early' })
  const heard = collectTexts(connection.removeAllListeners())
  await until(() => heard.length > 0, 'the buffered broadcast')
  const sent = connection.send({ text: 'late' })
  const closed = connection.close()
  connection.removeAllListeners()
  await Promise.all([sent, closed])
  t.deepEqual(heard, ['early'])
})
