/**
 * A trial write, with which the child processes of `check-process.ts` find LMDB corruption that reads do not reveal.
 */
import { ABORT, type Database, type RootDatabase } from 'lmdb'

/** Begins a write and aborts it. A write that needs a new page walks the list of free pages. */
export function probeWrite(root: RootDatabase, tables: readonly Database<Buffer, Buffer>[]): void {
  root.transactionSync(() => {
    for (const table of tables) table.putSync(Buffer.of(0xff), Buffer.alloc(20_000))
    return ABORT
  })
}
