/**
 * The child process that reads every page of a data folder's LMDB file and tries a write; see `check-process.ts`. It
 * decodes no records, and so starts quickly. Nothing in the folder changes.
 */
import { join } from 'node:path'
import type { Database } from 'lmdb'
import { checkPages } from './lmdb/check-pages.js'
import { endCheck } from './lmdb/check-process.js'
import { openEnvironment } from './lmdb/environment.js'
import { LmdbPages } from './lmdb/lmdb-pages.js'
import { probeWrite } from './lmdb/probe-write.js'
import { isDamage } from './records/record.js'

try {
  const root = await openEnvironment(process.argv[2]!, { sync: false })
  const raw = { encoding: 'binary', keyEncoding: 'binary', create: false } as const
  const tables = [...root.getKeys()].flatMap(
    (name) => (root.openDB(String(name), raw) as Database<Buffer, Buffer> | undefined) ?? [],
  )
  for (const table of tables) for (const key of table.getKeys()) table.getBinaryFast(key)
  checkPages(new LmdbPages(join(process.argv[2]!, 'data.mdb')))
  probeWrite(root, tables)
  endCheck({})
} catch (error) {
  // Report only corruption. The server hits any other error itself, and reports it then.
  endCheck(isDamage(error) ? { flaw: error.message } : {})
}
