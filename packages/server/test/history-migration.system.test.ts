/** A history of format 1 is migrated whole: after a crash, with a damaged index, and only if there is room. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { MemoryFiles, type FileWrite } from '@jwp/server/core/internal'
import { DiskFiles } from '#dist/shell/disk/history/disk-files.js'
import { writeOldHistory } from '#dist/shell/disk/history/format-1/writer.js'
import { newFolder, openStore, segmentFiles } from './support/history-fixtures.js'
import {
  bodyOf,
  coverageUpTo,
  indexesIn,
  messageAt,
  range,
  StoreUnderTest,
} from './support/stored-messages.js'

const topicOf = (index: number): string => (index === 7 ? 'needle' : `t/${index % 3}`)

async function oldFolder(t: ExecutionContext, count = 30): Promise<string> {
  const memory = new MemoryFiles()
  const source = new StoreUnderTest(memory)
  source.add(range(1, count + 1).map((index) => messageAt(index, topicOf(index))))
  source.topics.markRemoved('gone', { index: 3, timestamp: 3 })
  await source.settle((write) => memory.write(write), { coverage: coverageUpTo(count), untracked: 2 })
  const path = newFolder(t)
  mkdirSync(join(path, 'history'))
  const files = await DiskFiles.open(join(path, 'history'), false)
  await writeOldHistory(files, new StoreUnderTest(memory).copy().parts, files.moment)
  return path
}

async function assertWhole(t: ExecutionContext, path: string, count = 30) {
  const history = await openStore(path)
  const { store } = history
  t.deepEqual([indexesIn(store.read()), store.topics.count], [range(1, count + 1), count])
  t.like(store.state, { coverage: coverageUpTo(count), untracked: 2 })
  t.like(store.topics.all.get('gone'), { count: 0, removedIndex: 3 })
  t.deepEqual(readdirSync(path), ['history'])
  t.false(existsSync(join(path, 'history', 'data.mdb')))
  return history
}

function rewrite(file: string, change: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(file)
  change(bytes)
  writeFileSync(file, bytes)
}

/** Replaces a method of all `DiskFiles` until the returned function is called. */
function patch<Name extends 'measure' | 'write'>(
  name: Name,
  wrap: (original: DiskFiles[Name]) => DiskFiles[Name],
) {
  const original = DiskFiles.prototype[name]
  DiskFiles.prototype[name] = wrap(original)
  return () => (DiskFiles.prototype[name] = original)
}

test.serial('a history of format 1 is migrated with its losses, and only once', async (t) => {
  const path = await oldFolder(t)
  t.regex((await assertWhole(t, path)).progress.join('\n'), /^migrating the history .*\nmigrated 1 MiB/)
  t.deepEqual((await assertWhole(t, path)).progress, [])
})

test.serial(
  'a migration of the history frees old segments as it goes, and resumes after a crash at any write',
  async (t) => {
    const count = 18_000
    const original = await oldFolder(t, count)
    const oldSegments: number[] = []
    for (let crashAt = 1, isDone = false; !isDone; crashAt++) {
      const path = newFolder(t)
      cpSync(original, path, { recursive: true })
      let writes = 0
      const undo = patch(
        'write',
        (write) =>
          async function (this: DiskFiles, stages: FileWrite) {
            if (++writes < crashAt) return write.call(this, stages)
            await write.call(this, stages.slice(0, 1))
            throw new Error('crash')
          },
      )
      isDone = await openStore(path).then(
        () => true,
        () => false,
      )
      undo()
      if (!isDone) oldSegments.push(segmentFiles(path, 'history-1').length)
      await assertWhole(t, path, count)
      rmSync(path, { recursive: true })
    }
    t.deepEqual([...new Set(oldSegments)], [3, 2, 1, 0])
  },
)

test.serial('a migration of the history that lacks disk space is refused, and changes nothing', async (t) => {
  const path = await oldFolder(t, 5_000)
  const contents = () => segmentFiles(path).map((file) => readFileSync(file).toString('base64'))
  const before = contents()
  const undo = patch(
    'measure',
    () =>
      function (this: DiskFiles) {
        this.freeBytes = 3_000_000
        return Promise.resolve()
      },
  )
  await t.throwsAsync(openStore(path).finally(undo), {
    message: /needs \d+ MiB of free disk space, but only 3 MiB are free/,
  })
  t.deepEqual(readdirSync(path), ['history'])
  t.true(contents().join() === before.join() && existsSync(join(path, 'history', 'data.mdb')))
  await assertWhole(t, path, 5_000)
})

test.serial('a corrupt index of format 1 is repaired before the migration', async (t) => {
  const path = await oldFolder(t)
  rewrite(join(path, 'history', 'data.mdb'), (bytes) => bytes.write('noodle', bytes.lastIndexOf('needle')))
  t.regex((await assertWhole(t, path)).warnings.join(), /was corrupt .*has been repaired/)
})

test.serial('a damaged chunk of format 1 becomes a missing range for its topic alone', async (t) => {
  const path = await oldFolder(t)
  rewrite(segmentFiles(path)[0]!, (bytes) => (bytes[bytes.indexOf(bodyOf(7))]! ^= 1))
  const { store } = await openStore(path)
  t.deepEqual(
    indexesIn(store.read()),
    range(1, 31).filter((index) => index !== 7),
  )
  t.like(store.state, {
    coverage: [
      { from: 0, to: 6 },
      { from: 7, to: 30 },
    ],
    damage: [{ topic: 'needle' }],
  })
})

for (const [fault, harm] of [
  ['missing', (file: string) => rmSync(file)],
  ['empty', (file: string) => truncateSync(file, 0)],
  ['truncated', (file: string) => truncateSync(file, 8_192)],
  ['not an LMDB file', (file: string) => writeFileSync(file, 'text')],
  ['overwritten', (file: string) => rewrite(file, (bytes) => bytes.fill(0xa5, 8_192))],
] as const)
  test.serial(`a history of format 1 whose index is ${fault} is set aside`, async (t) => {
    const path = await oldFolder(t)
    harm(join(path, 'history', 'data.mdb'))
    const { store, warnings } = await openStore(path)
    const aside = readdirSync(path).find((name) => name.startsWith('aside-'))!
    t.true(warnings[0]?.includes(aside))
    t.is(segmentFiles(join(path, aside)).length, 1)
    t.is(store.store.stored, undefined)
  })
