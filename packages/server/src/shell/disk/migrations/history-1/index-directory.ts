/**
 * Finds and checks the LMDB page that lists the history index's tables. LMDB does not verify its two meta pages, so a
 * flipped bit there can make it use an outdated list.
 */
import { LmdbPages, type Meta } from '../../lmdb/lmdb-pages.js'
import { DamagedData } from '../../records/record.js'
import { tableNames } from './index-tables.js'

const isTableName = (name: string): boolean => (tableNames as readonly string[]).includes(name)

/**
 * Finds the page with the newest list of tables, even if a meta page is corrupt. Every transaction rewrites the list,
 * so an intact meta page has the same transaction id as the list that it points to.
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
    // Every transaction that writes to the table `spare` also writes to `facts`, so an older `facts` means corruption.
    if (file.txnIdOf(tables.get('facts')?.root) < file.txnIdOf(tables.get('spare')?.root))
      throw new DamagedData('its table facts is out of date')
  } finally {
    file.close()
  }
}

function corruptList(): never {
  throw new DamagedData('its list of tables is corrupt')
}
