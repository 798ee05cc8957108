/** The page that lists the index's tables. LMDB trusts its two meta pages, which a flipped bit can turn to an old list. */
import { LmdbPages, type Meta } from '../lmdb-pages.js'
import { DamagedData } from '../record.js'
import { tableNames } from './index-tables.js'

const isTableName = (name: string): boolean => (tableNames as readonly string[]).includes(name)

/**
 * The page with the last transaction's list of tables. Each transaction writes one, so a meta page and its list have
 * the same transaction id.
 */
export function newestDirectory(file: LmdbPages): number | undefined {
  const isList = (page: number): boolean => [...file.tablesIn(page).keys()].some(isTableName)
  const isConsistent = ({ txnId, main: { root } }: Meta): boolean =>
    file.txnIdOf(root) === txnId && (root === undefined || isList(root))
  const sound = file.metas.find(isConsistent)
  const suspect = file.metas.find((meta) => !isConsistent(meta))
  if (sound === undefined || suspect === undefined) return file.metas[0].main.root
  for (let page = 2; page < file.pageCount; page++)
    if (file.txnIdOf(page) === sound.txnId + 1 && isList(page)) return page
  const isNewer = suspect.txnId === sound.txnId + 1 && file.txnIdOf(suspect.main.root) !== sound.txnId - 1
  return (isNewer ? suspect : sound).main.root
}

/**
 * Checks the list of tables. Call before LMDB opens the file, since it would create missing tables. @throws DamagedData
 */
export function checkDirectory(path: string): void {
  const file = new LmdbPages(path)
  try {
    const { main } = file.metas[0]
    if (newestDirectory(file) !== main.root) throw new DamagedData('its last transaction is missing')
    const tables = file.tablesIn(main.root)
    const listed = [...file.pagesOf(main, corruptList)].flatMap(({ rows }) => rows)
    if (listed.length !== tables.size || ![...tables.keys()].every(isTableName)) corruptList()
    // Every transaction that writes to `spare` also writes to `facts`.
    if (file.txnIdOf(tables.get('facts')?.root) < file.txnIdOf(tables.get('spare')?.root))
      throw new DamagedData('its table facts is out of date')
  } finally {
    file.close()
  }
}

function corruptList(): never {
  throw new DamagedData('its list of tables is corrupt')
}
