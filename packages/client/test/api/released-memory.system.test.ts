/** Timed-out operations can be garbage-collected, even while the client is offline. */
import test from 'ava'
import { until } from '@jwp/transport'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { deviceWith, range } from '../support/device.js'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

async function heapBytes(): Promise<number> {
  await new Promise(setImmediate)
  collect()
  return process.memoryUsage().heapUsed
}

test('requests, sends and subscriptions that end while offline leave nothing behind', async (t) => {
  const { server, run } = await deviceWith(t, [])
  const connection = await run()
  server.kill()
  await until(() => connection.server === undefined, 'the disconnect')
  const round = async (name: string): Promise<number> => {
    await Promise.allSettled(
      range(0, 3_000).flatMap((k) => {
        const topic = Buffer.from(`${name}/${k}/`.padEnd(250, 'x')).toString()
        connection.subscribe(topic, { durable: true }).unsubscribe()
        return [connection.request(topic, {}, { withinMs: 1 }), connection.send({}, { topic, withinMs: 1 })]
      }),
    )
    return heapBytes()
  }
  const before = await round('warm-up')
  const grown = (await round('measured')) - before
  t.true(grown < 400_000, `${grown} bytes`)
})
