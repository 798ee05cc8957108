/** Finds the bytes of an LMDB file that belong to no row. They hold what has been deleted. */
import type { CheckpointPace } from '../checkpoint-pace.js'
import { pageHeadBytes, type LmdbPages } from '../lmdb/lmdb-pages.js'
import { isZero, type ByteRange } from '../overwrite.js'
import { DamagedData } from '../records/record.js'

const pagesAtOnce = 64

export interface UnusedBytes {
  /** The transaction as of which these bytes are unused. */
  readonly txnId: number
  /** By page number: 1 if it is in use. */
  readonly isUsed: Uint8Array
  /** The unused ranges within pages that are in use. */
  readonly slack: readonly ByteRange[]
}

/**
 * Finds the file's unused bytes. No transaction may write meanwhile.
 * @param cleanUpTo pages written by transactions up to this one are already erased
 * @throws DamagedData, since a row that a corrupt page hides is not unused
 */
export async function unusedBytesOf(
  file: LmdbPages,
  cleanUpTo: number,
  pace: CheckpointPace,
): Promise<UnusedBytes> {
  const { pageBytes, pageCount } = file
  const [{ txnId, free, main }] = file.metas
  const tables = [...file.tablesIn(main.root).values()]
  if (tables.length !== main.rows) throw new DamagedData('the list of tables is corrupt')
  const isUsed = new Uint8Array(pageCount).fill(1, 0, 2)
  const slack: ByteRange[] = []
  let count = 0
  for (const tree of [free, main, ...tables])
    for (const { number, rows, unused, ...page } of file.pagesOf(tree, fail)) {
      const isNew = page.txnId > cleanUpTo
      isUsed[number] = 1
      if (isNew && !isZero(unused.bytes)) slack.push([unused.at, unused.at + unused.bytes.length])
      for (const { storage, length } of rows) {
        if (!('first' in storage)) continue
        const end = storage.first + storage.pages
        const valueEnd = storage.first * pageBytes + pageHeadBytes + length
        if (valueEnd > end * pageBytes || isUsed.subarray(storage.first, end).includes(1))
          fail(new DamagedData(`page ${number} is corrupt`))
        isUsed.fill(1, storage.first, end)
        if (isNew) slack.push([valueEnd, end * pageBytes])
      }
      if (++count % pagesAtOnce === 0) await pace.pause()
    }
  return { txnId, isUsed, slack }
}

function fail(error: DamagedData): never {
  throw new DamagedData(`data.mdb is damaged: ${error.message}`)
}
