/** The record of a cluster on one machine: its compare-and-set, its locks and its bounded number. */
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterRecord, MemberId } from '@jwp/protocol/internal'
import test, { type ExecutionContext } from 'ava'
import { maxFolders, RecordFolder } from '#dist/shell/record-folder/record-folder.js'

interface Answer {
  record?: ClusterRecord
  info?: string
  haveMembersEnded?: boolean
}

function useStateFolder(t: ExecutionContext): string {
  const before = process.env['JWP_RUNTIME_DIR']
  const folder = (process.env['JWP_RUNTIME_DIR'] = mkdtempSync(join(tmpdir(), 'jwp-records-')))
  t.teardown(() => {
    if (before === undefined) delete process.env['JWP_RUNTIME_DIR']
    else process.env['JWP_RUNTIME_DIR'] = before
    rmSync(folder, { recursive: true })
  })
  return join(folder, 'clusters')
}

function serverOf(t: ExecutionContext, name: string, { key = 'key', hasDisk = false } = {}) {
  const id = name as MemberId
  const cluster = createHash('sha256').update(key).digest('hex')
  let answered: (answer: Answer) => void
  const home = new RecordFolder(
    (input) => answered(input as Answer),
    () => ({ id, hasDisk }),
  )
  t.teardown(() => home.close())
  const ask = (write?: { ifVersion: number; members: string[] }) =>
    new Promise<Answer>((resolve) => {
      answered = resolve
      const root = { id, member: id, host: 'localhost', port: 1 }
      const record = write && {
        cluster,
        version: write.ifVersion + 1,
        term: 1,
        root,
        members: write.members as MemberId[],
        promotedTerm: 1,
      }
      const request = { type: 'ask-record', clock: undefined, nonce: 1, cluster, anew: false } as const
      home.ask({ ...request, write: record && { key, ifVersion: write.ifVersion, record } })
    })
  return { ask, end: () => home.close(), folder: cluster.slice(0, 32) }
}

for (const hasDisk of [false, true])
  test.serial(
    `of concurrent writes to the record's file, one wins, ${hasDisk ? 'with' : 'without'} a flush`,
    async (t) => {
      const parent = useStateFolder(t)
      const servers = ['a#1', 'b#1', 'c#1'].map((name) => serverOf(t, name, { hasDisk }))
      for (let ifVersion = 0; ifVersion < 4; ifVersion++) {
        const answers = await Promise.all(servers.map(({ ask }) => ask({ ifVersion, members: ['a#1'] })))
        t.is(answers[0]!.record?.version, ifVersion + 1)
        t.is(new Set(answers.map(({ record }) => record?.root.id)).size, 1)
      }
      t.is((await servers[0]!.ask({ ifVersion: 1, members: ['late#1'] })).record?.version, 4)
      t.deepEqual(
        readdirSync(join(parent, servers[0]!.folder)).filter((name) => !name.endsWith('.lock')),
        ['after-3'],
      )
    },
  )

test.serial('the locks prove the end of members only if all have ended and none had a disk', async (t) => {
  useStateFolder(t)
  const [a, b, other] = ['a#1', 'b#1', 'other#1'].map((name) => serverOf(t, name))
  const stored = serverOf(t, 'stored#1', { hasDisk: true })
  const haveEnded = async () => (await other!.ask()).haveMembersEnded
  await Promise.all([b!.ask(), stored.ask()])
  await a!.ask({ ifVersion: 0, members: ['a#1', 'b#1'] })
  a!.end()
  t.false(await haveEnded())
  b!.end()
  t.true(await haveEnded())
  stored.end()
  await other!.ask({ ifVersion: 1, members: ['stored#1'] })
  t.false(await haveEnded())
  await other!.ask({ ifVersion: 2, members: ['unknown#1'] })
  t.false(await haveEnded())
})

test.serial('a damaged record is an error that names its folder, and a removed one is missing', async (t) => {
  const parent = useStateFolder(t)
  const { ask, folder } = serverOf(t, 'a#1')
  await ask({ ifVersion: 0, members: ['a#1'] })
  writeFileSync(join(parent, folder, 'after-0'), '{')
  t.true((await ask()).info?.includes(folder))
  rmSync(parent, { recursive: true })
  t.like(await ask(), { record: undefined, info: undefined })
})

test.serial(
  'the folders of ended clusters are bounded, and those with running servers or disks stay',
  async (t) => {
    const parent = useStateFolder(t)
    const running = serverOf(t, 'a#1', { key: 'running' })
    const stored = serverOf(t, 'a#1', { key: 'stored', hasDisk: true })
    for (const { ask } of [running, stored]) await ask({ ifVersion: 0, members: ['a#1'] })
    stored.end()
    for (let k = 0; k < maxFolders + 3; k++) {
      const server = serverOf(t, 'a#1', { key: `key ${k}` })
      await server.ask({ ifVersion: 0, members: ['a#1'] })
      server.end()
    }
    const folders = readdirSync(parent)
    t.is(folders.length, maxFolders)
    t.true(folders.includes(running.folder) && folders.includes(stored.folder))
  },
)
