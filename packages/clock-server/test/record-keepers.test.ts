/** A clock keeps a record for each cluster without `--strict`, in bounded number. */
import { createHash } from 'node:crypto'
import type { ClusterRecord, RecordResult } from '@jwp/protocol/internal'
import test from 'ava'
import { maxListed, RecordKeepers } from '#dist/shell/record-keepers.js'

function storeInMemory<Value>() {
  const store = {
    record: undefined as Value | undefined,
    read: () => Promise.resolve({ revision: 0, record: store.record }),
    write: (_: number, record: Value) => {
      store.record = record
      return store.read()
    },
    checkWritable: () => Promise.resolve(),
  }
  return store
}

const idOf = (key: string): string => createHash('sha256').update(key).digest('hex')

function startClock() {
  const listed = storeInMemory<readonly ClusterRecord[]>()
  const keepers = new RecordKeepers({ single: storeInMemory<ClusterRecord>(), listed })
  const ask = (cluster: string | undefined, key?: string) =>
    new Promise<RecordResult>((answer) => {
      const record = { cluster: idOf(key ?? ''), version: 1, term: 1 } as ClusterRecord
      const write = key === undefined ? undefined : { key, ifVersion: 0, record }
      keepers.ask({ type: 'RECORD', nonce: 1, cluster, write }, { answer })
    })
  return { ask, listed }
}

test('clusters without --strict share a clock with each other, and with one that has it', async (t) => {
  const { ask } = startClock()
  t.is((await ask(undefined, 'strict')).record?.cluster, idOf('strict'))
  for (const key of ['one', 'two']) t.is((await ask(idOf(key), key)).record?.cluster, idOf(key))
  t.is((await ask(idOf('one'))).record?.cluster, idOf('one'))
  t.is((await ask(idOf('three'))).record, undefined)
  t.is((await ask(undefined, 'second strict')).record?.cluster, idOf('strict'))
})

test("a write cannot create one cluster's record under another's id", async (t) => {
  const { ask, listed } = startClock()
  await ask(idOf('one'), 'one')
  t.truthy((await ask(idOf('unused'), 'one')).info)
  t.is(listed.record?.length, 1)
})

test('a full list of records keeps those that are still read', async (t) => {
  const { ask, listed } = startClock()
  await ask(idOf('running'), 'running')
  for (let k = 0; k < 2 * maxListed; k++) {
    await ask(idOf(`ended ${k}`), `ended ${k}`)
    t.truthy((await ask(idOf('running'))).record)
  }
  t.is(listed.record?.length, maxListed)
})
