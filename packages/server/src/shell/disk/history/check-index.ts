/** A process of its own that reads the whole history index: see `check-process.ts`. */
import { setPriority } from 'node:os'
import { setImmediate } from 'node:timers/promises'
import { ABORT } from 'lmdb'
import { endCheck, releaseServer } from '../check-process.js'
import { DamagedData, isDamage } from '../record.js'
import { IndexTables, tableNames } from './index-tables.js'

const [folder, foregroundRows] = process.argv.slice(2)
// Its standard input ends with the server.
process.stdin.on('end', () => endCheck()).resume()

try {
  const index = await IndexTables.open(folder!, { sync: false })
  // A write that needs a new page walks the list of free pages.
  index.root.transactionSync(() => {
    for (const name of tableNames) index.tables[name].putSync(Buffer.of(0xff), Buffer.alloc(20_000))
    return ABORT
  })
  let count = 0
  for (const name of tableNames) {
    let previous: Buffer | undefined
    for (const [key] of index.rows(name)) {
      if (previous !== undefined && previous.compare(key) >= 0)
        throw new DamagedData('its rows are out of order')
      previous = key
      if (++count === Number(foregroundRows)) {
        releaseServer()
        setPriority(10)
      }
      // Ends the read transaction, which would keep the server from reusing pages.
      if (count % 4_096 === 0) await setImmediate().then(() => index.root.resetReadTxn())
    }
  }
  index.root.resetReadTxn()
  endCheck({})
} catch (error) {
  const { message } = error as Error
  endCheck(error instanceof RangeError || isDamage(error) ? { flaw: message } : { failure: message })
}
