/** The history of real servers under faults. A result is complete, or reports its gap. */
import { closeSync, openSync, readdirSync, readFileSync, statfsSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { ChatHistory, numbers, smallLog, until } from '../support/chat-history.js'
import { RealNetwork } from '../support/real-network.js'

const all = numbers(0, 600)

/** Servers on disk that keep the chat for a day, and have archived most of `all`. */
async function startCluster(t: ExecutionContext, ...others: string[]) {
  const network = new RealNetwork(t)
  const chat = new ChatHistory(network)
  const start = (letter: string, parent?: string, ...flags: string[]) =>
    network.startServer(letter, parent, [...smallLog, '--data', join(network.folder, letter), ...flags])
  await network.startClock()
  await start('a')
  for (const letter of others) await start(letter, 'a')
  await chat.operate('a', 'retention', 'set', 'chat/#', '--age', '1d')
  await chat.publish('a', all)
  for (const letter of ['a', ...others]) await chat.untilArchived(letter, 450)
  /** In place, since the server has mapped the file. Every row of one topic gets another key. */
  const corruptIndex = (letter: string): void => {
    const path = join(network.folder, letter, 'history', 'data.mdb')
    const [bytes, file] = [readFileSync(path), openSync(path, 'r+')]
    for (let at = -1; (at = bytes.indexOf('chat/room-1', at + 1)) >= 0;) writeSync(file, '?', at + 10)
    closeSync(file)
  }
  return { network, chat, start, corruptIndex }
}

test.serial('a running server sets a corrupt index aside, and its readers wait for the copy', async (t) => {
  const { network, chat, start, corruptIndex } = await startCluster(t, 'b')
  corruptIndex('b')
  t.deepEqual(await chat.read('b'), { numbers: all })
  t.regex(network.server('b').printed(), /history index in .* is unusable \(.*checksum\): moved the history/)

  corruptIndex('b')
  const reader = await connect({ servers: [`localhost:${network.server('b').port}`] })
  t.teardown(() => reader.close({ now: true }))
  const replayed: unknown[] = []
  for await (const { activity } of reader.subscribe('chat/#', { from: { last: all.length } }))
    if (replayed.push(activity['n']) && activity['n'] === all.at(-1)) break
  t.deepEqual(replayed, all)
  t.is(readdirSync(join(network.folder, 'b')).filter((name) => name.startsWith('aside-')).length, 2)

  await chat.publish('b', numbers(600, 900))
  await chat.untilArchived('b', 750)
  await network.kill('a', 'b')
  await start('b')
  t.deepEqual(await chat.read('b'), { numbers: numbers(0, 900) })
})

test.serial('a source with a corrupt index sends no incomplete copy, and the loss is a gap', async (t) => {
  const { network, chat, start, corruptIndex } = await startCluster(t)
  corruptIndex('a')
  await start('b', 'a')
  await until('a has noticed', () => network.server('a').printed().includes('is unusable'))
  for (const letter of ['a', 'b']) {
    const { numbers: left, gap } = await chat.read(letter)
    t.is(gap, 'removed')
    t.deepEqual(left, all.slice(-left.length))
  }
})

test.serial('a purge holds after kill -9 at once, also at a server that missed it', async (t) => {
  const { network, chat, start } = await startCluster(t, 'b')
  await network.kill('b')
  await chat.operate('a', 'purge', 'chat/room-1')
  await network.kill('a')
  await start('a')
  await start('b', 'a')
  await network.untilOneTree('a', 'b')
  await chat.publish('b', [601])
  for (const letter of ['a', 'b']) {
    t.deepEqual(await chat.read(letter), { numbers: [...all.filter((n) => n % 3 !== 1), 601] })
    await until(
      `${letter} has deleted the messages`,
      async () => (await network.status(letter))!.history!.messages <= 400,
    )
  }
})

test.serial(
  'on a nearly full disk the history yields, readers are told, and the server goes on',
  async (t) => {
    const { network, chat, start } = await startCluster(t)
    await network.kill('a')
    const { blocks, bsize } = statfsSync(network.folder)
    await start('a', undefined, '--history-min-free', String(blocks * bsize))
    await chat.publish('a', numbers(600, 900))
    const folder = join(network.folder, 'a', 'history')
    await until('the space is free', () => !readdirSync(folder).some((name) => name.endsWith('.segment')))
    const { numbers: left, gap } = await chat.read('a')
    t.is(gap, 'removed')
    t.deepEqual(left, numbers(900 - left.length, 900))
    t.true(left.length > 50)
  },
)

test.serial('a backup from a server without a disk restores its history', async (t) => {
  const { network, chat, start } = await startCluster(t)
  await network.startServer('m', 'a', smallLog)
  await chat.publish('m', numbers(600, 900))
  await chat.untilArchived('m', 750)
  const file = join(network.folder, 'backup')
  await chat.operate('m', 'backup', file)
  await network.kill('a', 'm')
  t.is(await network.start('restore', 0, ['restore', file, '--data', join(network.folder, 'r')]).ended, 0)
  await start('r')
  t.deepEqual(await chat.read('r'), { numbers: numbers(0, 900) })
})
