/**
 * A process of its own that does with a data folder what a server will do: it reads everything, and begins to write.
 * Damage in LMDB's own pages can crash a process without a message. This process may crash. Nothing in the folder
 * changes.
 */
import { ABORT } from 'lmdb'
import { endCheck } from './check-process.js'
import { identify, verifyContents } from './read-state.js'
import { DamagedData, encodeRecord } from './record.js'
import { isReadable, openEnvironment, openTables } from './tables.js'

try {
  const folder = process.argv[2]!
  const { format = 0 } = await identify(folder)
  if (format === 1) {
    const { rawTables, rowsOf } = await import('./format-1/rows.js')
    const root = await openEnvironment(folder, { sync: false })
    // Touching every page is enough: the migration checks the content, and never writes to this file.
    for (const _ of rowsOf(rawTables(root, { create: false })));
  }
  // Data of an unknown format cannot be judged here.
  if (isReadable(format)) {
    const tables = await openTables(folder, { sync: false })
    verifyContents(tables)
    // A write that needs a new page walks through the list of free pages.
    tables.root.transactionSync(() => {
      const value = encodeRecord('x'.repeat(20_000))
      tables.facts.putSync('commit', value)
      const { log, queue, unqueued, projections } = tables
      const sequences = [...projections]
        .filter(([{ layout }]) => layout === 'sequence')
        .map(([, table]) => table)
      for (const table of [log, queue, unqueued, ...sequences]) table.putSync(Number.MAX_SAFE_INTEGER, value)
      return ABORT
    })
  }
  endCheck({})
} catch (error) {
  const { message } = error as Error
  const isDamaged = error instanceof DamagedData || /MDB_(?!MAP_FULL)/.test(message)
  // Any other error will come in the server as well, which reports it in words.
  endCheck(isDamaged ? { flaw: message } : {})
}
