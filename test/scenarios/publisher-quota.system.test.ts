/** The quota `publishers`, with real restarts. */
import { join } from 'node:path'
import { connect, MessageRefused, register, type Connection } from '@jwp/client'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'

test("restarts do not reset a user's publisher quota, and refused messages are reported as certainly not published", async (t) => {
  const cluster = new RealCluster(t)
  const start = (letter: string, parent?: string) =>
    cluster.startServer(letter, parent, [
      ...['--quota-memory', '1MiB', '--data', join(cluster.folder, letter), '--trusted-address', '127.0.0.1'],
    ])
  await cluster.startClock()
  const { port } = await start('a')
  await start('b', 'a')
  const at = (letter: string) => `127.0.0.1:${cluster.server(letter).port}`
  const open = async (username: string, letter = 'b'): Promise<Connection> => {
    const connection = await connect({ servers: at(letter), username, secret: 'pw', broadcasts: false })
    t.teardown(() => connection.close({ now: true }))
    return connection
  }
  const fill = async (): Promise<number> => {
    for (let count = 0; ; count++) {
      const connection = await open('greedy')
      const error: unknown = await connection.send({}).then(
        () => undefined,
        (error: unknown) => error,
      )
      await connection.close()
      if (error === undefined) continue
      t.true(error instanceof MessageRefused && error.reason === 'no-room', (error as Error).stack)
      return count
    }
  }
  for (const username of ['greedy', 'modest']) await register({ servers: at('a'), username, secret: 'pw' })
  const modest = await open('modest')
  await modest.send({})
  t.true((await fill()) > 100)

  const refused = await open('greedy')
  const news = refused.subscribe('news')
  await news.ready
  const outcomes = await Promise.allSettled([1, 2, 3].map((n) => refused.send({ n }, { topic: 'news' })))
  for (const outcome of outcomes) t.like(outcome, { reason: { name: 'MessageRefused', reason: 'no-room' } })
  await modest.send({ n: 4 }, { topic: 'news' })
  t.like(await news[Symbol.asyncIterator]().next(), { value: { activity: { n: 4 } } }, 'it still reads')
  await refused.close()

  const usage = async (): Promise<string> => {
    const command = cluster.start('usage', 0, ['usage', '-rp', String(port)])
    await command.ended
    return /^publishers .*/m.exec(command.printed())![0]
  }
  t.regex(await usage(), /% +2 +greedy 1\d\d/, 'the refusals of b count at a')

  for (const _restart of [1, 2]) {
    // Push the sessions' first messages out of the log.
    await Promise.all(
      Array.from({ length: 3_000 }, (_, k) => modest.send({}, { topic: `t/${k % 2}`, retain: true })),
    )
    await cluster.kill('a', 'b')
    await Promise.all([start('a'), start('b', 'a')])
    await cluster.untilOneTree('a', 'b')
    t.is(await fill(), 0)
    t.regex(await usage(), /greedy 1\d\d/)
  }
  await t.notThrowsAsync((await open('modest', 'a')).send({}))
})

test("both log entries written for an Idempotency-Key count towards the user's quota, also at other servers", async (t) => {
  const cluster = new RealCluster(t)
  const flags = ['--quota-memory', '1MiB', '--trusted-address', '127.0.0.1']
  const a = await cluster.startServer('a', undefined, flags)
  const { port } = await cluster.startServer('b', 'a', flags)
  await register({ servers: `127.0.0.1:${port}`, username: 'greedy', secret: 'pw' })
  const headers = { authorization: `Basic ${btoa('greedy:pw')}`, 'content-type': 'application/json' }
  let keys = 0
  for (; ; keys++) {
    const request = { method: 'POST', headers: { ...headers, 'idempotency-key': `${keys}` }, body: '{}' }
    const answer = await fetch(`http://127.0.0.1:${port}/publish`, request)
    await answer.text()
    if (!answer.ok) break
  }
  t.is(keys, 54, '15/16 of 116, two each')
  const usage = cluster.start('usage', 0, ['usage', '-rp', String(a.port)])
  await usage.ended
  t.regex(usage.printed(), /^publishers +108 +116 .* greedy 108$/m)
})
