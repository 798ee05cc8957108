/** A client sends its device name with each login. */
import test from 'ava'
import { connect, register, type Connection } from '@jwp/client'
import { startServer } from '@jwp/server'
import { until } from '@jwp/transport'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CoreBench, linesIn, failOver, welcomeLine } from '../support/core-bench.js'

const runtimeFolder = mkdtempSync(join(tmpdir(), 'jwp-client-test-'))
process.env['JWP_RUNTIME_DIR'] = runtimeFolder
test.after.always(() => {
  rmSync(runtimeFolder, { recursive: true, force: true })
})

const options = { username: 'aaron', secret: 'horse', device: 'phone' }

test('each login names the device', (t) => {
  const bench = new CoreBench(options)
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  t.is(linesIn(bench.take())[0]!['device'], 'phone')
  bench.say(welcomeLine())
  t.is(failOver(bench, {})['device'], 'phone')
})

test("a message that one device has handled stays in the other device's backlog", async (t) => {
  const server = await startServer({
    listenPort: 0,
    clock: { host: '127.0.0.1', port: 1 },
    offline: 'all',
    log: { silent: true },
  })
  t.teardown(() => server.kill())
  const user = { servers: [`127.0.0.1:${server.port}`], username: 'aaron', secret: 'horse' }
  await register(user)
  const heard = (connection: Connection): string[] => {
    const texts: string[] = []
    connection.on('broadcast', ({ activity }) => texts.push(String(activity['text'])))
    return texts
  }
  for (const device of ['phone', 'desktop']) await (await connect({ ...user, device })).close()
  const publisher = await connect({ servers: user.servers })
  await publisher.send({ text: 'for both' })
  for (const device of ['phone', 'desktop']) {
    const connection = await connect({ ...user, device })
    const texts = heard(connection)
    await until(() => texts.length > 0, `${device} gets it`)
    t.deepEqual(texts, ['for both'])
    await connection.close()
  }
  const phone = await connect({ ...user, device: 'phone' })
  const texts = heard(phone)
  await publisher.send({ text: 'new' })
  await until(() => texts.length > 0, 'something new comes')
  t.deepEqual(texts, ['new'], 'what the phone has handled does not come again')
  await Promise.all([phone.close(), publisher.close()])
})
