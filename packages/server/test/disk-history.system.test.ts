/** The history on disk under faults: crashes, damaged files and a full disk. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import type { Chunk } from '@jwp/server/core'
import { checkHistory, openHistory } from '#dist/shell/disk/history/open-history.js'
import { epochKey } from '#dist/shell/disk/history/rows.js'
import { DamagedData } from '#dist/shell/disk/record.js'
import { setAside } from '#dist/shell/disk/set-aside.js'
import {
  adding,
  chunkAt,
  conditionOf,
  contentOf,
  epoch,
  newFolder,
  noChange,
  segmentBytes,
  segmentFiles,
  until,
} from './support/history-fixtures.js'

const chunks = Array.from({ length: 30 }, (_, k) => chunkAt(k + 1))
const writer = fileURLToPath(new URL('support/write-history.js', import.meta.url))

async function open(path: string, scrubDelayMs = 3_600_000) {
  const history = await openHistory({ path, sync: false, segmentBytes: 10_000, scrubDelayMs })
  const damaged: Chunk[] = []
  const warnings: string[] = []
  history.store.start({ onDamaged: (found) => damaged.push(...found), warn: (info) => warnings.push(info) })
  const notIntact = (among = chunks): Chunk[] =>
    among.filter((chunk) => conditionOf(history.store, chunk) !== 'intact')
  return { ...history, damaged, warnings, notIntact }
}

/** Three segments of ten chunks. */
async function filledFolder(t: ExecutionContext): Promise<string> {
  const path = newFolder(t)
  const { store, close } = await open(path)
  for (const at of [0, 10, 20]) await store.write({ ...adding(chunks.slice(at, at + 10)), state: at })
  await close()
  return path
}

function rewrite(file: string, change: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(file)
  change(bytes)
  writeFileSync(file, bytes)
}

const flip = (file: string, at: number): void => rewrite(file, (bytes) => (bytes[at]! ^= 1))

test('opening the history discards a torn write and an uncommitted segment file', async (t) => {
  const path = await filledFolder(t)
  t.is(statSync(segmentFiles(path)[0]!).mode & 0o777, 0o600)
  appendFileSync(segmentFiles(path)[2]!, 'torn')
  writeFileSync(join(path, 'history', '0000000004.segment'), 'uncommitted')
  const { store, close, notIntact } = await open(path)
  t.is(segmentBytes(path), 30_000)
  t.deepEqual(notIntact(), [])
  t.is(store.state(), 20)
  t.true(store.diskBytes! >= store.spareBytes)
  await close()
})

for (const [fault, harm, lost, scrubDelayMs] of [
  ['a flipped byte', (file: string) => flip(file, 3_500), chunks.slice(23, 24), 0],
  ['a truncated segment', (file: string) => truncateSync(file, 7_500), chunks.slice(27), undefined],
  ['a missing segment', (file: string) => rmSync(file), chunks.slice(20), undefined],
] as const)
  test(`${fault} is reported with the file's name, and can be repaired`, async (t) => {
    const path = await filledFolder(t)
    const file = segmentFiles(path)[2]!
    harm(file)
    const { store, close, damaged, warnings, notIntact } = await open(path, scrubDelayMs)
    await until(() => damaged.length > 0)
    t.deepEqual(damaged, lost)
    t.deepEqual(notIntact(), lost)
    t.is(store.read(lost[0]!), 'damaged')
    t.is(warnings.length, 1)
    t.true(warnings[0]!.includes(file))
    await store.write({ ...adding(lost), remove: lost })
    t.deepEqual(notIntact(), [])
    await close()
  })

test('removing history chunks frees disk space, also in the active segment, and a damaged chunk is still detected after compaction', async (t) => {
  const path = await filledFolder(t)
  flip(segmentFiles(path)[1]!, 0)
  const { store, close, damaged, notIntact } = await open(path)
  const kept = [chunks[10]!, chunks[15]!, chunks[29]!]
  await store.write({ ...noChange, remove: chunks.filter((chunk) => !kept.includes(chunk)) })
  t.true(segmentBytes(path) <= 23_000)
  await until(() => segmentBytes(path) === 3_000)
  t.deepEqual(notIntact(kept), [chunks[10]])
  t.is(store.read(chunks[10]!), 'damaged')
  t.deepEqual(damaged, [chunks[10]])
  await store.write({ ...noChange, remove: kept })
  t.deepEqual(segmentFiles(path), [])
  await close()
})

for (const isRestarted of [false, true])
  test(`removed history chunks are overwritten even if their segment file is kept${isRestarted ? ', after a restart too' : ''}`, async (t) => {
    const path = await filledFolder(t)
    let history = await open(path)
    const removed = [chunks[10]!, chunks[14]!, chunks[19]!]
    await history.store.write({ ...noChange, remove: removed })
    if (isRestarted) history = await history.close().then(() => open(path))
    const file = segmentFiles(path)[1]!
    await until(() => removed.every((chunk) => !readFileSync(file).includes(contentOf(chunk).subarray(0, 9))))
    t.deepEqual(history.notIntact(), removed)
    t.is(segmentBytes(path), 30_000)
    await history.close()
  })

test('abandoned history iterators use up no LMDB reader slots, and reads keep few files open', async (t) => {
  const { store, close, notIntact } = await open(newFolder(t))
  const many = Array.from({ length: 300 }, (_, k) => chunkAt(k + 1, 10_000))
  for (const chunk of many) {
    await store.write(adding([chunk]))
    t.deepEqual(store.ofEpoch(epoch, 0)[Symbol.iterator]().next().value, many[0])
  }
  t.deepEqual(notIntact(many), [])
  t.true(readdirSync('/dev/fd').length < many.length)
  await close()
})

for (const [fault, harm] of [
  ['missing', (file: string) => rmSync(file)],
  ['empty', (file: string) => truncateSync(file, 0)],
  ['truncated', (file: string) => truncateSync(file, 8_192)],
  ['not an LMDB file', (file: string) => writeFileSync(file, 'text')],
  ['overwritten', (file: string) => rewrite(file, (bytes) => bytes.fill(0xa5, 8_192))],
] as const)
  test(`a history whose index is ${fault} is set aside`, async (t) => {
    const path = await filledFolder(t)
    harm(join(path, 'history', 'data.mdb'))
    const { store, close, warning, notIntact } = await open(path)
    const aside = readdirSync(path).find((name) => name.startsWith('aside-'))!
    t.true(warning?.includes(aside))
    t.is(segmentBytes(join(path, aside)), 30_000)
    t.is(store.state(), undefined)
    await store.write(adding(chunks))
    t.deepEqual(notIntact(), [])
    await close()
  })

test('damage deep in a large index is found in the background, and the next start repairs it', async (t) => {
  const path = newFolder(t)
  const first = await open(path)
  await first.store.write(adding([...chunks, chunkAt(31, 10, 'needle')]))
  await first.close()
  rewrite(join(path, 'history', 'data.mdb'), (bytes) => bytes.write('noodle', bytes.lastIndexOf('needle')))
  const second = await openHistory({ path, sync: false }, checkHistory(path, 1))
  t.regex(await second.failed, /checksum/)
  await second.close()
  const third = await open(path)
  t.regex(third.warning!, /checksum.*has been repaired/)
  t.deepEqual(third.notIntact([...chunks, chunkAt(31, 10, 'needle')]), [])
  await third.close()
})

for (const [place, name] of [
  ['lower', 'needla'],
  ['higher', 'needlz'],
] as const)
  test(`an index key corrupted to a ${place} value causes a checksum error instead of seeming absent`, async (t) => {
    const path = newFolder(t)
    const { store, close } = await openHistory({ path, sync: false })
    const needle = chunkAt(31, 10, 'needle')
    await store.write(adding([...chunks, needle, chunkAt(32, 10, 'the last topic')]))
    const file = join(path, 'history', 'data.mdb')
    const corrupt = readFileSync(file, 'latin1').replaceAll('needle', name)
    writeFileSync(file, corrupt, { encoding: 'latin1', flag: 'r+' })
    t.throws(() => [...store.ofTopic('needle', 0)], { message: /checksum/ })
    t.throws(() => [...store.ofTopic('needle', 99, true)], { message: /checksum/ })
    t.throws(() => store.read(needle), { message: /checksum/ })
    await close()
  })

test('a corrupt page is not taken for the end of its table', async (t) => {
  const path = newFolder(t)
  const { store, close } = await openHistory({ path, sync: false })
  const many = Array.from({ length: 1_500 }, (_, k) => chunkAt(k + 1, 10, k === 750 ? 'needle' : 'a'))
  await store.write(adding(many))
  const file = join(path, 'history', 'data.mdb')
  const bytes = readFileSync(file)
  const at = bytes.indexOf(epochKey(0, 751, 751, 'needle'))
  const page = at - (at % 4_096)
  writeFileSync(file, bytes.fill(0xa5, page, page + 4_096), { flag: 'r+' })
  t.throws(() => [...store.ofEpoch(epoch, 0)], { instanceOf: DamagedData })
  await close()
})

test("--set-aside also moves the message history's files out of the way", async (t) => {
  const path = await filledFolder(t)
  t.is(segmentBytes(setAside(path, 0)), 30_000)
  t.false(existsSync(join(path, 'history')))
})

/**
 * Checks that the folder holds the result of a whole number of steps of `write-history.ts`, with no partial step.
 * @returns the number of steps
 */
async function checkSteps(t: ExecutionContext, path: string): Promise<number> {
  const { store, close, warning, notIntact } = await open(path)
  const steps = store.state() as number
  const expected = Array.from({ length: 10 * steps }, (_, k) => k + 10)
    .filter((n) => n % 10 >= 8 || n >= 10 * steps)
    .map((n) => chunkAt(n, 20_000))
  t.is(warning, undefined)
  t.deepEqual([...store.ofTopic('a', 0)], expected)
  t.deepEqual([...store.ofEpoch(epoch, 0)], expected)
  t.deepEqual(notIntact(expected), [])
  await until(() => segmentBytes(path) <= 2 * 20_000 * expected.length)
  await close()
  return steps
}

test('kill -9 during writes and compaction loses no completed write, and leaves none half done', async (t) => {
  const path = newFolder(t)
  for (let round = 0; round < 8; round++) {
    const child = spawn(process.execPath, [writer, path, '500000'], { stdio: ['ignore', 'pipe', 'inherit'] })
    const lines: string[] = []
    createInterface(child.stdout).on('line', (line) => lines.push(line))
    const closed = once(child, 'close')
    // From the second round on, there is a backlog of sparse segments to compact.
    await until(() => lines.length >= (round === 0 ? 60 : 3))
    await setTimeout(3 * round)
    child.kill('SIGKILL')
    t.deepEqual(await closed, [null, 'SIGKILL'])
    const copy = newFolder(t)
    cpSync(path, copy, { recursive: true })
    t.true((await checkSteps(t, copy)) >= Number(lines.at(-1)))
  }
})

test('a history write that does not fit on the disk is rejected and changes nothing', async (t) => {
  const path = newFolder(t)
  const child = spawn('sh', ['-c', 'ulimit -f 2048; exec "$0" "$@"', process.execPath, writer, path, '1e9'])
  const lines: string[] = []
  createInterface(child.stdout).on('line', (line) => lines.push(line))
  t.deepEqual(await once(child, 'close'), [0, null])
  t.is(lines.at(-1), 'EFBIG')
  t.is(segmentBytes(path) % 20_000, 0)
  t.is(await checkSteps(t, path), Number(lines.at(-2)))
})
