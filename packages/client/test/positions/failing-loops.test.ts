/** A message counts as handled only when its loop asks for the next one, so work that throws loses nothing. */
import type { Broadcast, Connection } from '@jwp/client'
import { until } from '@jwp/transport'
import test from 'ava'
import { deviceWith, range, take } from '../support/device.js'

const jobsOf = (connection: Connection, signal?: AbortSignal): AsyncIterable<Broadcast> =>
  connection.subscribe('jobs', { durable: true, signal })

async function failAt(messages: AsyncIterable<Broadcast>, k: number, work?: () => unknown): Promise<void> {
  for await (const { activity } of messages) {
    if (activity['k'] !== k) continue
    await work?.()
    throw new Error('the work has failed')
  }
}

test('the message at which a durable loop throws goes to the next loop, and to the next run', async (t) => {
  const { run, publish } = await deviceWith(t, ['jobs'])
  await publish('jobs', range(0, 10))
  const connection = await run()
  await t.throwsAsync(failAt(jobsOf(connection), 3))
  await t.throwsAsync(failAt(jobsOf(connection), 3))
  await connection.close()
  t.deepEqual(await take(jobsOf(await run()), 1), [3])
})

for (const how of ['closed', 'closed from within', 'aborted'])
  test(`a durable loop that is ${how} during work that then fails keeps its message`, async (t) => {
    const { run, publish } = await deviceWith(t, ['jobs'])
    await publish('jobs', range(0, 10))
    const connection = await run()
    const aborter = new AbortController()
    const work = async (): Promise<void> => {
      if (how === 'closed from within') return connection.close()
      if (how === 'closed') void connection.close()
      else aborter.abort()
      await connection.send({}, { topic: 'barrier' })
    }
    await t.throwsAsync(failAt(jobsOf(connection, aborter.signal), 3, work), { message: /has failed/ })
    await connection.close()
    t.deepEqual(await take(jobsOf(await run()), 1), [3])
  })

test("one of two durable loops does not confirm the other's message", async (t) => {
  const { run, publish } = await deviceWith(t, ['jobs'])
  await publish('jobs', range(0, 10))
  const connection = await run()
  const jobs = jobsOf(connection)
  let others: unknown[] = []
  await t.throwsAsync(failAt(jobs, 3, async () => (others = await take(jobs, 4))))
  t.deepEqual(others, range(4, 8))
  await connection.close()
  t.deepEqual(await take(jobsOf(await run()), 1), [3])
})

test('a second loop takes over the message of one that throws, and then all are confirmed', async (t) => {
  const { run, publish } = await deviceWith(t, ['jobs'])
  await publish('jobs', range(0, 5))
  const connection = await run()
  const jobs = jobsOf(connection)
  const handled: unknown[] = []
  const second = async (): Promise<void> => {
    for await (const { activity } of jobs) if (handled.push(activity['k']) === 5) void connection.close()
  }
  let ended: Promise<void> | undefined
  await t.throwsAsync(
    failAt(jobs, 0, () => {
      ended = second()
      return until(() => handled.length === 4, 'the second loop to wait')
    }),
  )
  await ended
  t.deepEqual(handled, [1, 2, 3, 4, 0])
  await publish('jobs', [5])
  t.deepEqual(await take(jobsOf(await run()), 1), [5])
})

for (const maxBuffered of [1_024, 4])
  test(`a named user's broadcasts outlast a loop that throws, with a buffer of ${maxBuffered}`, async (t) => {
    const { run, publisher } = await deviceWith(t, [], { offline: 'all' })
    await Promise.all(range(0, 20).map((k) => publisher.send({ k })))
    const connection = await run({ maxBuffered })
    await t.throwsAsync(failAt(connection, 3))
    await t.throwsAsync(failAt(connection, 3))
    // With a subscription, the library drops a full buffer of broadcasts that nobody reads.
    const later = connection.subscribe('later')
    await later.ready
    await publisher.send({ k: 20 })
    await publisher.send({ k: 0 }, { topic: 'later' })
    await take(later, 1)
    await connection.close()
    t.deepEqual(await take(await run(), 18), range(3, 21))
  })

test('a listener takes over the broadcasts that a loop has left, and confirms them', async (t) => {
  const { run, publisher } = await deviceWith(t, [], { offline: 'all' })
  await Promise.all(range(0, 5).map((k) => publisher.send({ k })))
  const connection = await run()
  await t.throwsAsync(failAt(connection, 3))
  const heard: unknown[] = []
  connection.on('broadcast', ({ activity }) => heard.push(activity['k']))
  await until(() => heard.length === 2, 'the rest')
  t.deepEqual(heard, [3, 4])
  await connection.close()
  await publisher.send({ k: 5 })
  t.deepEqual(await take(await run(), 1), [5])
})
