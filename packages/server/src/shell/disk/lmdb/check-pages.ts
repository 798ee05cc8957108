/**
 * Checks the LMDB structures that only writes use, such as the free list. Corruption there would crash the server after
 * every start.
 */
import type { LmdbPages, Meta, PageRow } from './lmdb-pages.js'
import { DamagedData } from '../records/record.js'

const wordBytes = 8

/**
 * Validates the pages of the file's last transaction, which must not be reused during the check.
 * @throws DamagedData
 */
export function checkPages(file: LmdbPages): void {
  const [meta] = file.metas
  for (const tree of [meta.free, meta.main, ...file.tablesIn(meta.main.root).values()])
    for (const { number, txnId, rows } of file.pagesOf(tree, ({ message }) => corrupt(message))) {
      // LMDB mistakes a page with a future transaction id for its own writable copy, and crashes when it writes there.
      const isSound = (row: PageRow): boolean =>
        (!('first' in row.storage) || file.txnIdOf(row.storage.first) <= meta.txnId) &&
        (tree !== meta.free || listsFreePages(row.key, file.valueOf(row), meta))
      if (txnId > meta.txnId || !rows.every(isSound)) corrupt(`page ${number} is corrupt`)
    }
}

/**
 * Validates a row of the free list. The key is a transaction id. The value is a count and that many 64-bit words: page
 * numbers, negated run lengths, or zeros.
 */
function listsFreePages(key: Buffer, words: Buffer | undefined, { txnId, lastPage }: Meta): boolean {
  if (key.length !== wordBytes || key.readBigUInt64LE() > txnId) return false
  if (words === undefined || words.length < wordBytes) return false
  const count = Number(words.readBigUInt64LE())
  if ((count + 1) * wordBytes > words.length) return false
  for (let k = 1; k <= count; k++)
    if (Math.abs(Number(words.readBigInt64LE(k * wordBytes))) > lastPage) return false
  return true
}

function corrupt(why: string): never {
  throw new DamagedData(`data.mdb: ${why}`)
}
