/** After a close or abort, a `for await` loop must not handle messages that the next connection will receive again. */
import test from 'ava'
import { deviceWith, range, take } from '../support/device.js'

for (const how of ['close', 'close now', 'abort'])
  test(`${how} ends a for-await loop over a durable subscription after the current message`, async (t) => {
    const { run, publish } = await deviceWith(t, ['jobs'])
    await publish('jobs', range(0, 100))
    const abort = new AbortController()
    const connection = await run({ signal: abort.signal })
    const handled: unknown[] = []
    for await (const { activity } of connection.subscribe('jobs', { durable: true })) {
      await connection.send({}, { topic: 'done' })
      if (handled.push(activity['k']) !== 10) continue
      if (how === 'abort') abort.abort()
      else void connection.close({ now: how === 'close now' })
    }
    t.deepEqual(handled, range(0, 10))
    // Only a graceful close counts the current message as handled.
    const rest = range(how === 'close' ? 10 : 9, 100)
    t.deepEqual(await take((await run()).subscribe('jobs', { durable: true }), rest.length), rest)
  })

test("close ends a named user's loop over broadcasts, and the user's next connection gets the unread ones", async (t) => {
  const { run, publisher } = await deviceWith(t, [])
  const connection = await run()
  await Promise.all(range(0, 100).map((k) => publisher.send({ k })))
  await connection.send({}, { topic: 'barrier' })
  const handled: unknown[] = []
  for await (const { activity } of connection) if (handled.push(activity['k']) === 10) void connection.close()
  t.deepEqual(handled, range(0, 10))
  t.deepEqual(await take(await run(), 90), range(10, 100))
})
