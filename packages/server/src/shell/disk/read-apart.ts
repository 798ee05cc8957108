/**
 * A process of its own that touches every page of a data folder's LMDB file, and begins to write: see
 * `check-process.ts`. It knows no format, and so starts quickly. Nothing in the folder changes.
 */
import { ABORT, type Database } from 'lmdb'
import { endCheck } from './check-process.js'
import { openEnvironment } from './environment.js'
import { isDamage } from './record.js'

try {
  const root = await openEnvironment(process.argv[2]!, { sync: false })
  const raw = { encoding: 'binary', keyEncoding: 'binary', create: false } as const
  const tables = [...root.getKeys()].flatMap(
    (name) => (root.openDB(String(name), raw) as Database<Buffer, Buffer> | undefined) ?? [],
  )
  for (const table of tables) for (const key of table.getKeys()) table.getBinaryFast(key)
  // A write that needs a new page walks the list of free pages.
  root.transactionSync(() => {
    for (const table of tables) table.putSync(Buffer.of(0xff), Buffer.alloc(20_000))
    return ABORT
  })
  endCheck({})
} catch (error) {
  // The server meets any other error too, and reports it.
  endCheck(isDamage(error) ? { flaw: error.message } : {})
}
