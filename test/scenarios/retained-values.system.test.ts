/** Reading, watching and conditionally writing retained values, and the recipes of their guide. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { BadOption, connect, MessageRefused, NotAllowed, payloadOf, register } from '@jwp/client'
import type { Connection, ConnectOptions, SubscribeOptions } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { connectAsync } from 'mqtt'
import { RealCluster } from '../support/real-cluster.js'
import { blocksOf, readPage } from '../support/walkthrough.js'

const program = fileURLToPath(new URL('../../../packages/cli/bin/jwp.js', import.meta.url))
/** While `spawnSync` blocks this process, it would not notice that the server closes an idle HTTP connection. */
const unpooled = { connection: 'close' }
const recipes = blocksOf(readPage('docs/build/retained.md'), 'js')
  .map((block) => block[1]!)
  .filter((code) => code.includes('export '))
const { increment, tryLock } = (await import(
  `data:text/javascript,${encodeURIComponent(recipes.join('\n'))}`
)) as {
  increment: (connection: Connection, topic: string) => Promise<number>
  tryLock: (
    connection: Connection,
    topic: string,
    seconds: number,
  ) => Promise<{ token: number; renew(): Promise<boolean>; release(): Promise<boolean> } | undefined>
}

async function startCluster(t: ExecutionContext, isStrict: boolean, flags: string[] = []) {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  for (const letter of 'abc') {
    const strict = isStrict ? ['--strict', '--data', join(cluster.folder, letter)] : []
    await cluster.startServer(letter, letter === 'a' ? undefined : 'a', [...strict, ...flags])
  }
  const address = (letter: string) => `localhost:${cluster.server(letter).port}`
  return {
    cluster,
    address,
    client: async (letter: string, options: Partial<ConnectOptions> = {}) => {
      const connection = await connect({ servers: [address(letter)], ...options })
      t.teardown(() => connection.close({ now: true }))
      return connection
    },
    jwp: (command: string, input = '') =>
      spawnSync(process.execPath, [program, ...command.split(' '), '-rp', String(cluster.server('c').port)], {
        input,
        encoding: 'utf8',
        env: { ...process.env, JWP_RUNTIME_DIR: cluster.folder },
      }),
    post: (query: string, body: string, headers: Record<string, string> = {}) =>
      fetch(`http://${address('b')}/publish?${query}`, {
        method: 'POST',
        body,
        headers: { 'content-type': 'application/json', ...unpooled, ...headers },
      }),
    get: (topic: string, headers: Record<string, string> = {}) =>
      fetch(`http://${address('c')}/retained?topic=${topic}`, { headers: { ...unpooled, ...headers } }),
  }
}

async function watch(connection: Connection, options: SubscribeOptions): Promise<string[]> {
  const seen: string[] = []
  const subscription = connection.subscribe('v/#', options)
  void subscription.forEach(({ topic, retain, removed }) =>
    seen.push(`${topic} ${removed ?? (retain ? 'set' : 'plain')}`),
  )
  await subscription.ready
  return seen
}

const untilSeen = (seen: string[], event: string) =>
  eventually(
    () => `${event} in ${seen.join()}`,
    () => seen.includes(event),
  )

test.serial('a read sees acknowledged writes at every server, and across a failover', async (t) => {
  const { client, cluster, post, get, jwp } = await startCluster(t, false, ['--no-strict'])
  const held = await client('b', { ackLevel: 'held' })
  const logged = await client('a')
  t.is(await held.retained('own'), undefined)
  for (let k = 0; k < 80; k++) {
    await held.send({ k }, { topic: 'own', retain: true })
    if (k === 40) await cluster.kill('a')
    t.is((await held.retained('own'))?.activity.k, k)
    const { cursor } = await logged.send({ k }, { topic: 'other', retain: true })
    t.like(await held.retained('other'), { cursor, retain: true, past: 'retained' })
  }
  const many = await Promise.all(Array.from({ length: 2_000 }, () => held.retained('own')))
  t.true(many.every((message) => message?.activity.k === 79))
  await t.throwsAsync(held.retained('own/#'), { instanceOf: BadOption })
  await t.throwsAsync(held.retained('$user/ann'), { instanceOf: NotAllowed })
  t.is((await get('$user/ann')).status, 403)

  const refused = await post('topic=own&retain', '{"k":0}', { 'if-none-match': '*' })
  t.is(refused.status, 400)
  t.regex(await refused.text(), /strict mode/)
  await t.throwsAsync(held.sendRaw('own', 'x', { retain: true, ifLast: null }), { message: /strict mode/ })
  t.regex(jwp('pub own x --retain --if-last none').stderr, /--if-last needs a cluster in strict mode/)
  t.is((await held.retained('own'))?.activity.k, 79)
})

test.serial(
  'a watcher is notified of clears, expiries and purges only if it requests removals',
  async (t) => {
    const { client, cluster, jwp, address } = await startCluster(t, false)
    const writer = await client('a')
    const reader = await client('b')
    await writer.send({ a: 1 }, { topic: 'v/old', retain: true })
    await reader.retained('v/old')
    const all = await watch(reader, { removals: true })
    const plain = await watch(reader, {})
    await writer.send({ a: 1 }, { topic: 'v/a' })
    await writer.send({ a: 1 }, { topic: 'v/a', retain: true })
    await writer.send({}, { topic: 'v/a', retain: true })
    await writer.sendRaw('v/b', 'ON', { retain: true, expirySeconds: 1 })
    await untilSeen(all, 'v/b expired')
    t.is(jwp('purge v/old --yes').status, 0)
    await untilSeen(all, 'v/old purged')
    const messages = ['v/old set', 'v/a plain', 'v/a set', 'v/a cleared', 'v/b set']
    t.deepEqual(plain, messages)
    t.deepEqual(all, [...messages, 'v/b expired', 'v/old purged'])

    await writer.send({ a: 1 }, { topic: 'v/c', retain: true, expirySeconds: 2 })
    await untilSeen(all, 'v/c set')
    await cluster.kill('b')
    await eventually('the removal is reported after the failover', () => all.length === 9)
    t.regex(all[8]!, /^v\/c (expired|unknown)$/)

    await writer.send({ a: 1 }, { topic: 'v/d', retain: true, expirySeconds: 600 })
    const device = await connectAsync(`mqtt://${address('a')}`, { protocolVersion: 5 })
    t.teardown(() => device.end(true))
    const left = await new Promise<number>((resolve) =>
      device
        .on('message', (_topic, _payload, packet) => resolve(packet.properties!.messageExpiryInterval!))
        .subscribe('v/d'),
    )
    t.true(left > 500 && left <= 600)
  },
)

test.serial('a watcher catches up with the changes that an ACL has hidden from it', async (t) => {
  const { client, jwp } = await startCluster(t, false)
  const connection = await client('b')
  const seen = await watch(connection, { removals: true })
  for (const topic of ['v/same', 'v/changed', 'v/gone'])
    await connection.send({ a: 1 }, { topic, retain: true })
  t.is(jwp('access deny subscribe v/+').status, 0)
  await connection.send({ a: 2 }, { topic: 'v/changed', retain: true })
  await connection.send({}, { topic: 'v/gone', retain: true })
  await t.throwsAsync(connection.retained('v/same'), { instanceOf: NotAllowed })
  t.is(seen.splice(0).length, 3)
  t.is(jwp('access reset subscribe v/+').status, 0)
  await untilSeen(seen, 'v/gone unknown')
  await untilSeen(seen, 'v/changed set')
  t.is(seen.length, 2)
})

for (const isInHistory of [false, true])
  test.serial(
    `a watcher of retained messages learns of a removal that is missing from its backlog in the ${isInHistory ? 'history' : 'log'}`,
    async (t) => {
      const { client, address, cluster } = await startCluster(t, false, ['--retention-bytes', '1MiB'])
      const account = { username: 'ann', secret: 'horse' }
      await register({ servers: [address('a')], ...account })
      const writer = await client('a')
      const reader = await client('a', { ...account, device: 'd', window: 1, maxBuffered: 1 })
      const subscription = reader.subscribe('v/#', { durable: true, removals: true })
      await subscription.ready
      for (let k = 0; k < 10; k++) await writer.send({ k }, { topic: 'v/a', retain: true })
      await writer.send({}, { topic: 'v/a', retain: true, expirySeconds: 1 })
      const { index } = await writer.send({ a: 1 }, { topic: 'timer', retain: true, expirySeconds: 2 })
      await eventually('the clear has expired', async () => (await writer.retained('timer')) === undefined)
      if (isInHistory) {
        for (let k = 0; k < 40; k++) await writer.send({ text: 'x'.repeat(100_000) }, { topic: 'v/noise' })
        await eventually(
          'the clear has left the log',
          async () => (await cluster.status('a'))!.log.first > index!,
        )
      }
      const seen: string[] = []
      void subscription.forEach(({ topic, removed }) => topic === 'v/a' && seen.push(removed ?? 'set'))
      await eventually(
        () => `a last removal in ${seen.join()}`,
        () => seen.length > 10 && seen.at(-1) === 'unknown',
      )
      t.is(seen.filter((each) => each === 'set').length, 10)
    },
  )

test.serial(
  "the guide's compare-and-set recipes for a counter and a lock survive the loss of the root",
  async (t) => {
    const { client, cluster } = await startCluster(t, true)
    const a = await client('a')
    const b = await client('b')
    const c = await client('c')
    const counts: number[] = []
    await Promise.all(
      [a, b, c].map(async (each) => {
        for (let k = 0; k < 20; k++)
          if (counts.push(await increment(each, 'count')) === 30) await cluster.kill('a')
      }),
    )
    t.deepEqual(
      counts.sort((x, y) => x - y),
      Array.from({ length: 60 }, (_, k) => k + 1),
    )

    const winners = (await Promise.all([a, b, c].map((each) => tryLock(each, 'lock', 600)))).filter(Boolean)
    t.is(winners.length, 1)
    const first = winners[0]!
    t.deepEqual(await Promise.all([first.renew(), first.release(), first.renew()]), [true, true, false])
    const second = (await tryLock(b, 'lock', 1))!
    await eventually('the lease ends', async () => (await c.retained('lock')) === undefined)
    const third = (await tryLock(c, 'lock', 600))!
    t.true(first.token < second.token && second.token < third.token)
    t.deepEqual([await second.renew(), await second.release(), await third.renew()], [false, false, true])
  },
)

test.serial('sendRaw, HTTP and the command line share one compare-and-set', async (t) => {
  const { client, post, get, jwp } = await startCluster(t, true)
  const connection = await client('b')
  t.deepEqual([(await get('x')).status, jwp('get x').status], [404, 8])
  t.is((await post('topic=x&retain', '{"a":1}', { 'if-match': '*' })).status, 412)

  const bytes = Uint8Array.of(0, 255, 10)
  const { cursor } = await connection.sendRaw('x', bytes, { retain: true, ifLast: null })
  const conflictOf = (topic: string, ifLast: string | null) =>
    t.throwsAsync(connection.sendRaw(topic, 'no', { retain: true, ifLast }), { instanceOf: MessageRefused })
  t.like(await Promise.all([conflictOf('x', null), conflictOf('y', cursor!)]), [
    { reason: 'conflict', cursor },
    { reason: 'conflict', cursor: null },
  ])
  t.deepEqual(payloadOf((await connection.retained('x'))!), bytes)

  const read = await get('x')
  const etag = `"${cursor}"`
  t.deepEqual([read.headers.get('etag'), new Uint8Array(await read.arrayBuffer())], [etag, bytes])
  t.is((await get('x', { 'if-none-match': `"other", W/${etag}` })).status, 304)
  for (const tag of ['', '"other"', `${etag}, ${etag}`])
    t.is((await post('topic=x&retain', '{"a":1}', { 'if-match': tag })).status, 400)
  t.is((await post('topic=x&retain&expirySeconds=1', '{"a":1}')).status, 400)
  t.is((await post('topic=x', '{"a":1}', { 'if-match': etag })).status, 400)
  const keyed = async (key: string, tag = etag) => {
    const { status, headers } = await post('topic=x&retain&expiry=600', '{"a":1}', {
      'if-match': tag,
      'idempotency-key': key,
    })
    return [status, headers.get('etag')] as const
  }
  const [, next] = await keyed('won')
  t.deepEqual(
    [await keyed('lost'), await keyed('won'), await keyed('lost')],
    [
      [412, next],
      [200, next],
      [412, next],
    ],
  )
  t.is((await keyed('lost', next!))[0], 422)

  const pretty = '{\n  "list": [\n    {"id": 12345678901234567890}\n  ]\n}'
  const { cursor: current } = JSON.parse(jwp('get x --json').stdout) as { cursor: string }
  const stale = jwp(`pub x - --retain --if-last ${cursor}`, pretty)
  t.deepEqual([stale.status, stale.stderr.includes(current)], [7, true])
  t.is(jwp(`pub x - --retain --if-last ${current}`, '{"a":1}\n{"a":2}').status, 2)
  t.is(jwp(`pub x - --retain --if-last ${current}`, pretty).status, 0)
  t.is(jwp('pub x - --retain', pretty.slice(0, -1)).status, 1)
  t.deepEqual([jwp('get x').stdout, await (await get('x')).text()], [pretty, pretty])
  t.is((await post('topic=x&retain', '{}', { 'if-match': '*' })).status, 200)
  t.is(await connection.retained('x'), undefined)
})
