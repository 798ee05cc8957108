/** The child process that checks the whole history index; see `check-process.ts`. */
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { checkPages } from '../../lmdb/check-pages.js'
import { endCheck, reportProgress } from '../../lmdb/check-process.js'
import { LmdbPages } from '../../lmdb/lmdb-pages.js'
import { probeWrite } from '../../lmdb/probe-write.js'
import { DamagedData, isDamage } from '../../records/record.js'
import { segmentSizeIn } from './chunk-index.js'
import { checkDirectory } from './index-directory.js'
import { IndexTables, sparedTables, spareKey, tableNames, type Row, type TableName } from './index-tables.js'
import { epochKeyOf, topicKeyOf } from './rows.js'

const [folder] = process.argv.slice(2)
// Exit with the server, which closes our standard input when it ends.
process.stdin.on('end', () => endCheck()).resume()

try {
  const path = join(folder!, 'data.mdb')
  checkDirectory(path)
  const index = await IndexTables.open(folder!, { sync: false })
  probeWrite(
    index.root,
    tableNames.map((name) => index.tables[name]),
  )
  const chunks = [...index.rows('segments')].reduce((sum, [, row]) => sum + segmentSizeIn(row).liveChunks, 0)
  const { entryCount } = index.tables['by-topic'].getStats() as { entryCount: number }
  if (chunks !== entryCount) throw new DamagedData('its tables disagree')
  let count = 0
  for (const name of tableNames) {
    let previous: Buffer | undefined
    for (const row of index.rows(name)) {
      if (previous !== undefined && previous.compare(row[0]) >= 0)
        throw new DamagedData('its rows are out of order')
      previous = row[0]
      checkTwin(index, name, row)
      if (++count % 4_096 !== 0) continue
      reportProgress()
      // Lets the end of the server be noticed.
      await setImmediate()
    }
  }
  checkPages(new LmdbPages(path))
  endCheck({})
} catch (error) {
  const { message } = error as Error
  endCheck(error instanceof RangeError || isDamage(error) ? { flaw: message } : { failure: message })
}

/**
 * Compares a row with its copy in another table, to detect rows that have vanished or have come back with a stale page.
 */
function checkTwin(index: IndexTables, name: TableName, [key, content]: Row): void {
  const twin = twinOf(name, key, content)
  if (twin === undefined) return
  const found = index.get(...twin)
  if (found?.equals(content) === true) return
  // A mismatch is harmless if the server has changed the row meanwhile, or an older release did not update the
  // redundant copies.
  const now = index.get(name, key)
  if (now === undefined ? found === undefined : found?.equals(now) === true) return
  if (name.startsWith('by-') || index.isSpareCurrent) throw new DamagedData('its tables disagree')
}

function twinOf(name: TableName, key: Buffer, content: Buffer): [TableName, Buffer] | undefined {
  if (name === 'by-topic') return ['by-epoch', epochKeyOf(key, content)]
  if (name === 'by-epoch') return ['by-topic', topicKeyOf(key, content)]
  if (name === 'spare') return [sparedTables[key[0]!]!, key.subarray(1)]
  return sparedTables.includes(name) ? ['spare', spareKey(name, key)] : undefined
}
