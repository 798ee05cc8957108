/** Purged and expired messages are erased from every file of real servers, even idle ones. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { connect, register } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { ChatHistory, numbers, until } from '../support/chat-history.js'
import { RealCluster } from '../support/real-cluster.js'

/** Whether the file contains the text. The server may delete the file concurrently. */
function holds(path: string, text: string): boolean {
  try {
    return readFileSync(path).includes(text)
  } catch (error) {
    if (['ENOENT', 'EISDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return false
    throw error
  }
}

async function startCluster(t: ExecutionContext, letters: readonly string[]) {
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  const start = (letter: string, parent?: string) =>
    cluster.startServer(letter, parent, ['--retention-age', '1s', '--data', join(cluster.folder, letter)])
  for (const letter of letters) await start(letter, letter === 'a' ? undefined : 'a')
  const holders = (text: string): string[] =>
    letters
      .map((letter) => join(cluster.folder, letter))
      .flatMap((folder) =>
        readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
      )
      .filter((path) => holds(path, text))
      .map((path) => relative(cluster.folder, path))
  /**
   * Publishes the secrets between larger messages that are kept. Removing the secrets then frees too little space to
   * trigger a segment compaction, which would erase them as a side effect.
   */
  const publish = async (topic: string, retain: boolean): Promise<void> => {
    const writer = await connect({ servers: [`localhost:${cluster.server('a').port}`], broadcasts: false })
    for (const n of numbers(0, 10)) {
      await writer.send(
        { n, text: 'SECRET'.repeat(n % 2 === 0 ? 1 : 500) },
        { topic: `${topic}/${n}`, retain },
      )
      await writer.send({ n, text: 'x'.repeat(8_000) }, { topic: 'chat/room' })
    }
    await writer.close()
    await until(
      'the history has them',
      () => holders('SECRET').filter((name) => name.endsWith('.segment')).length === letters.length,
    )
  }
  await chat.operate('a', 'retention', 'set', 'chat/#', '--age', '1d')
  return { cluster, chat, start, holders, publish }
}

test('purged messages, including retained ones, are erased from every file', async (t) => {
  const { cluster, chat, start, holders, publish } = await startCluster(t, ['a', 'b'])
  await publish('chat/private', true)
  await until('the tables have them', () => holders('SECRET').includes('b/data.mdb'))
  await chat.operate('a', 'purge', 'chat/private/#', '--yes')
  await until('no file has them', () => holders('SECRET').length === 0)
  await cluster.kill('a', 'b')
  await start('b')
  t.deepEqual((await chat.read('b')).numbers, numbers(0, 10))
})

test('purged messages are erased although an offline device holds back the log, and its backlog survives', async (t) => {
  const { cluster, chat, holders } = await startCluster(t, ['a', 'b'])
  const login = {
    servers: [`localhost:${cluster.server('a').port}`],
    username: 'ann',
    secret: 'a long password',
  }
  await register(login)
  const writer = await connect(login)
  t.teardown(() => writer.close({ now: true }))
  await writer.send({ text: 'SECRET' }, { topic: 'private/old', retain: true })
  await until('the tables have it', () => holders('SECRET').includes('b/data.mdb'))
  const before = await connect({ ...login, device: 'phone' })
  await before.subscribe('news', { durable: true }).ready
  await before.close()
  for (const n of numbers(0, 10)) {
    await writer.send({ n }, { topic: 'news' })
    await writer.send({ text: 'SECRET' }, { topic: 'private/new' })
  }
  await chat.operate('a', 'purge', 'private/#', '--yes')
  await until('no file has them', () => holders('SECRET').length === 0)
  const after = await connect({ ...login, device: 'phone' })
  t.teardown(() => after.close({ now: true }))
  after.on('gap', (gap) => t.fail(JSON.stringify(gap)))
  const received: unknown[] = []
  for await (const { activity } of after.subscribe('news', { durable: true }))
    if (received.push(activity['n']) === 10) break
  t.deepEqual(received, numbers(0, 10))
})

test('expired messages are erased on a server without neighbours or clients', async (t) => {
  const { chat, holders, publish } = await startCluster(t, ['a'])
  await chat.operate('a', 'retention', 'set', 'brief/#', '--age', '5s')
  await publish('brief', false)
  await until('no file has them', () => holders('SECRET').length === 0)
  t.deepEqual(await chat.read('a'), { numbers: numbers(0, 10) })
})

test('a backup and `jwp log` have no purged payload, although the log still holds it', async (t) => {
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  await cluster.startClock()
  const { port } = await cluster.startOnDisk('a')
  const writer = await connect({ servers: [`localhost:${port}`] })
  for (const n of numbers(0, 20))
    await writer.send({ n, text: 'SECRET' }, { topic: 'chat/private', retain: true })
  await writer.send({ n: 20, text: 'PUBLIC' }, { topic: 'chat/room' })
  await writer.close()
  await chat.operate('a', 'purge', 'chat/private', '--yes')
  const log = cluster.start('log', 0, ['log', '-rp', String(port)])
  t.is(await log.ended, 0)
  t.regex(log.printed(), /PUBLIC/)
  t.notRegex(log.printed(), /SECRET/)
  const file = join(cluster.folder, 'backup')
  await chat.operate('a', 'backup', file)
  t.false(holds(file, 'SECRET'))
  t.is(
    await cluster.start('restore', 0, ['restore', file, '--data', join(cluster.folder, 'data-b')]).ended,
    0,
  )
  await cluster.startOnDisk('b')
  t.deepEqual(await chat.read('b'), { numbers: [20] })
})

test('a new server shows no expired message, before or after the policy is removed', async (t) => {
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  await cluster.startClock()
  await cluster.startOnDisk('a')
  await chat.operate('a', 'retention', 'set', 'chat/#', '--age', '8s')
  await chat.publish('a', numbers(0, 5))
  await until('they have expired', async () => (await chat.read('a')).numbers.length === 0)
  await cluster.startOnDisk('b', 'a')
  await chat.publish('b', [5])
  t.deepEqual(
    (await chat.read('b')).numbers.filter((n) => n < 5),
    [],
  )
  await chat.operate('b', 'retention', 'remove', 'chat/#')
  await cluster.startOnDisk('c', 'a')
  for (const letter of ['a', 'b', 'c']) {
    await chat.publish(letter, [6])
    t.deepEqual(
      (await chat.read(letter)).numbers.filter((n) => n < 5),
      [],
      letter,
    )
  }
})
