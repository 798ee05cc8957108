/** A backup holds a point-in-time copy of the history, in which damaged chunks stay marked as damaged. */
import { readFileSync, truncateSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { checkBackup, restoreBackup } from '@jwp/server'
import { aboutBackupOf, backupBytes } from '#dist/shell/backup/backup-file.js'
import { DataStores } from '#dist/shell/disk/data-stores.js'
import { DiskStore } from '#dist/shell/disk/disk-store.js'
import { openHistory } from '#dist/shell/disk/history/open-history.js'
import { adding, chunkAt, conditionOf, newFolder, segmentFiles, until } from './support/history-fixtures.js'
import { ManualCore } from './support/manual-core.js'
import { makeCore } from './support/make-core.js'

test('a backup restores the history as of its start, despite concurrent writes', async (t) => {
  const path = newFolder(t)
  const { store, close } = await openHistory({ path, sync: false, segmentBytes: 1_000 })
  t.is(store.copy(), undefined)
  const chunks = Array.from({ length: 1_500 }, (_, k) => chunkAt(k + 1))
  const topics = chunks.map(({ last }) => [`t${last + 1_000}`, [last]] as const)
  await store.write({ ...adding(chunks), topics, state: { covered: 1_500 } })
  const [segment] = segmentFiles(path)
  truncateSync(segment!, 1_498_500)
  const copy = store.copy()!
  await store.write({ ...adding([chunkAt(2_000)]), remove: chunks, topics: [['later', [1]]], state: 'later' })

  const core = makeCore()
  core.handle({ type: 'start' }, 1_000)
  core.handle({ type: 'turn-ended' }, 1_000)
  const file = join(path, 'backup')
  await writeFile(
    file,
    backupBytes(aboutBackupOf(core.status(), core.figures(), 0), core.backup(), copy.parts),
  )
  copy.close()
  await until(() => !segmentFiles(path).includes(segment!))
  await close()
  t.regex(readFileSync(file, 'latin1').slice(0, 40), /"protocol":4/)
  t.like(await checkBackup(file), { entries: 1, history: { messages: 1_500, damaged: 2 } })

  const data = join(path, 'data')
  let progress = 0
  await restoreBackup(file, data, (bytes) => (progress = bytes))
  t.is(progress, 1_500_000)
  await (await DataStores.open({ path: data, sync: false })).close()
  const restored = await openHistory({ path: data, sync: false })
  t.deepEqual(restored.store.state(), { covered: 1_500 })
  t.deepEqual<unknown, unknown>([...restored.store.topics()], topics)
  t.deepEqual([...restored.store.ofTopic('a', 0)], chunks)
  t.deepEqual(
    chunks.map((chunk) => conditionOf(restored.store, chunk)),
    chunks.map(({ last }) => (last > 1_498 ? 'damaged' : 'intact')),
  )
  await restored.close()
})

test('retention policies and purges survive a backup even after their log entries were compacted away', async (t) => {
  const server = new ManualCore()
  const settle = (): void => {
    for (let round = 0; round < 20; round++) {
      if (server.effects.some(({ type }) => type === 'ask-clock')) server.grant()
      else if (round % 2 === 0 && server.changes.length > 0) server.stored()
      else server.flushLazyWrites()
    }
  }
  server.turn({ type: 'start' })
  settle()
  for (const change of [
    { does: 'set', filter: 'chat/#', limits: { messages: 5 }, by: 'me' },
    { does: 'purge', filter: 'old/#', by: 'me' },
  ] as const) {
    server.turn({ type: 'change-retention', request: 1, change })
    settle()
  }
  for (let second = 0; second < 700; second++) {
    server.pass(1_000)
    server.flushLazyWrites()
  }
  settle()
  const { records } = server.onDisk.base
  t.deepEqual(records?.map(([, filter]) => filter).sort(), ['chat/#', 'old/#'])

  const { core } = server
  const path = newFolder(t)
  await writeFile(
    join(path, 'backup'),
    backupBytes(aboutBackupOf(core.status(), core.figures(), 0), core.backup()),
  )
  await restoreBackup(join(path, 'backup'), join(path, 'data'))
  const store = await DiskStore.open({ path: join(path, 'data'), sync: false })
  t.deepEqual(store.takeForCore().restored?.base.records, records)
  await store.close()
})
