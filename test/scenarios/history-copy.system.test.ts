/** A new server copies the history, survives a crash and damage to its files, and serves it alone. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const count = 4_000

test('a new server copies the history through a diskless server, repairs damage to its copy, and serves it once the others are gone', async (t) => {
  const cluster = new RealCluster(t)
  const small = ['--retention-bytes', '1048576']
  const start = (letter: string, parent?: string) =>
    cluster.startServer(letter, parent, [...small, '--data', join(cluster.folder, letter)])
  const until = (what: string, holds: () => boolean | Promise<boolean>) =>
    eventually(what, async () => ((await holds()) ? true : undefined))
  const copied = () =>
    until('c has copied', () => /copied \d+ bytes of history/.test(cluster.server('c').printed()))
  const segments = (): string[] => {
    const folder = join(cluster.folder, 'c', 'history')
    return readdirSync(folder).flatMap((name) => (name.endsWith('.segment') ? [join(folder, name)] : []))
  }
  /** Pages backwards through the whole history at c, and repeats pages that are still being copied. */
  const readAll = async (): Promise<number[]> => {
    const client = new LineClient(t, cluster.server('c').port)
    await client.ask({ command: 'LOGIN', username: 'anonymous', features: ['topics', 'history'] })
    const numbers: number[] = []
    for (let before: unknown, more = true; more;) {
      client.send({ command: 'HISTORY', id: 1, filters: ['chat/#'], limit: 200, before })
      const end = await client.take('HISTORY_END')
      const page = client.lines
        .splice(0)
        .flatMap(({ activity }) => (activity ? [(activity as { k: number }).k] : []))
      if (end['gap'] === 'catching-up') continue
      t.is(end['gap'], undefined)
      numbers.unshift(...page)
      before = end['before']
      more = end['more'] === true
    }
    return numbers
  }
  const all = Array.from({ length: count }, (_, k) => k)

  await cluster.startClock()
  const { port } = await start('a')
  t.is(
    await cluster.start('set', 0, ['retention', 'set', 'chat/#', '--age', '1d', '-rp', String(port)]).ended,
    0,
  )
  const writer = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => writer.close({ now: true }))
  const text = 'x'.repeat(8_000)
  for (let at = 0; at < count; at += 100)
    await Promise.all(
      all.slice(at, at + 100).map((k) => writer.send({ k, text }, { topic: `chat/${k % 7}` })),
    )
  await writer.close()
  await until('a has stored', async () => (await cluster.status('a'))!.history!.messages > count - 200)

  // b can hold only a part, so c's copy must come from a's disk.
  await cluster.startServer('b', 'a', [...small, '--history-bytes', '2097152'])
  await until('b has copied', () => cluster.server('b').printed().includes('bytes of history'))
  const [, copiedByB] = /copied (\d+) bytes/.exec(cluster.server('b').printed())!
  t.true(Number(copiedByB) < (count * text.length) / 2)

  await start('c', 'b')
  await until('c has begun', async () => (await cluster.status('c'))!.history!.bytes > 0)
  await cluster.kill('c')
  await start('c', 'b')
  t.deepEqual(await readAll(), all)

  await cluster.kill('c')
  const bytes = readFileSync(segments()[0]!)
  bytes[bytes.length >> 1]! ^= 1
  writeFileSync(segments()[0]!, bytes)
  await start('c', 'b')
  t.deepEqual(await readAll(), all)
  await copied()

  await cluster.kill('c')
  rmSync(segments()[0]!)
  await start('c', 'b')
  await copied()

  await cluster.kill('a')
  await until('c can take over', async () =>
    (await cluster.status('c'))!.strict!.members.includes(`localhost:${cluster.server('c').port}`),
  )
  await cluster.kill('b')
  await cluster.untilShape('c')
  t.deepEqual(await readAll(), all)
  t.like((await cluster.status('c'))!.history, { toCopy: 0, missing: 0 })
})

test('a lone server keeps delivering while its first child, not yet healthy, fetches the log', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a', undefined, ['--data', join(cluster.folder, 'a')])
  const writer = await connect({ servers: [`localhost:${port}`], ackLevel: 'logged' })
  t.teardown(() => writer.close({ now: true }))
  const text = 'x'.repeat(100_000)
  for (let k = 0; k < 100; k++)
    await Promise.all(Array.from({ length: 16 }, () => writer.send({ text }, { topic: 'bulk' })))

  const health = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${cluster.server('b').port}/healthz`)).text()
  const state = { hasJoined: false }
  const joining = cluster.startServer('b', 'a').then(() => (state.hasJoined = true))
  const answers: string[] = []
  while (answers.at(-1) !== 'ok\n') {
    await writer.send({}, { topic: 'live' })
    if (state.hasJoined) answers.push(await health())
  }
  await joining
  // The loop waits for a publish between health checks. Two "catching up" answers therefore prove that a message was
  // committed while b was still fetching the log.
  t.true(answers.filter((answer) => answer === 'catching up with the log\n').length >= 2)
})
