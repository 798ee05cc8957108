/** Opens `DATA/history`. A corrupt index is repaired. Failing that, the history is set aside: other servers have copies. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { lockForProcess } from '@jwp/transport'
import { measureDisk } from '../disk-space.js'
import { DamagedData, isDamage } from '../record.js'
import { historyFolder, moveAside } from '../set-aside.js'
import { ChunkIndex, factRow } from './chunk-index.js'
import { DiskHistory, type DiskHistoryOptions } from './disk-history.js'
import { IndexCheck } from './index-check.js'
import { IndexTables } from './index-tables.js'
import { repairIndex } from './repair-index.js'
import { segmentsIn } from './segment-files.js'

const format = 1
/** The free space that replaying both journal files may need. */
const startBytes = 16_777_216

export interface OpenHistoryOptions extends Omit<DiskHistoryOptions, 'folder'> {
  /** The data folder, which the caller has locked. */
  readonly path: string
}

export interface OpenHistory {
  readonly store: DiskHistory
  /** A warning to log if the history was repaired or set aside. */
  readonly warning?: string
  /** Resolves with the reason if the index turns out to be corrupt while open. The next opening repairs it. */
  readonly failed: Promise<string>
  readonly close: () => Promise<void>
}

export const checkHistory = (path: string, foregroundRows?: number): IndexCheck =>
  new IndexCheck(join(path, historyFolder), foregroundRows)

/** @param check may be started earlier, to overlap with other work */
export async function openHistory(
  options: OpenHistoryOptions,
  check = checkHistory(options.path),
): Promise<OpenHistory> {
  let damage = await check.beforeOpening
  if (damage === undefined)
    try {
      return await open(options, check)
    } catch (error) {
      await check.stop()
      if (!isDamage(error)) throw error
      damage = error.message
    }
  return replaceHistory(options, damage)
}

/**
 * Frees the space of removed messages on a nearly full disk, before the log needs it to replay its journal. It takes
 * the folder's lock itself, and repairs nothing.
 */
export async function reclaimHistory(options: OpenHistoryOptions): Promise<void> {
  const folder = join(options.path, historyFolder)
  const { freeBytes = Infinity } = (await measureDisk(folder)) ?? {}
  if (freeBytes >= startBytes || segmentsIn(folder).length === 0) return
  const unlock = lockForProcess(join(options.path, 'server'))
  const check = checkHistory(options.path)
  try {
    if ((await check.beforeOpening) !== undefined) return
    const { store, close } = await open(options, check)
    await store.reclaim().finally(close)
  } finally {
    await check.stop()
    unlock()
  }
}

/** Repairs the closed history, or else sets it aside and opens an empty one. */
export async function replaceHistory(options: OpenHistoryOptions, damage: string): Promise<OpenHistory> {
  const { path } = options
  const folder = join(path, historyFolder)
  if (await repairIndex(folder))
    try {
      return {
        ...(await open(options, await finished(checkHistory(path)))),
        warning: `the history index in ${folder} was corrupt (${damage}) and has been repaired: check the disk`,
      }
    } catch (error) {
      if (!isDamage(error)) throw error
    }
  const aside = moveAside(path, [historyFolder], Date.now())
  return {
    ...(await open(options, checkHistory(path))),
    warning: `the history index in ${folder} is unusable (${damage}): moved the history to ${aside}, which you may delete; starting with an empty history, to be copied from other servers`,
  }
}

/** Waits for the whole check, so that an unsuccessful repair is not repeated for ever. @throws DamagedData */
async function finished(check: IndexCheck): Promise<IndexCheck> {
  const damage = await check.finished
  if (damage !== undefined) throw new DamagedData(damage)
  return check
}

async function open(options: OpenHistoryOptions, check: IndexCheck): Promise<OpenHistory> {
  const folder = join(options.path, historyFolder)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const tables = await IndexTables.open(folder, options)
  try {
    await claimFormat(tables, folder)
    await tables.updateSpare()
    const store = await DiskHistory.recover(tables, { ...options, folder })
    const failed = new Promise<string>((resolve) => {
      const fail = (damage: string | undefined): void => {
        if (damage === undefined) return
        check.markDamaged(damage)
        resolve(damage)
      }
      tables.onDamage = (error) => {
        if (isDamage(error)) fail(error.message)
      }
      void check.finished.then(fail)
    })
    return { store, failed, close: () => check.stop().then(() => store.close()) }
  } catch (error) {
    await tables.root.close()
    throw error
  }
}

async function claimFormat(tables: IndexTables, folder: string): Promise<void> {
  const found = new ChunkIndex(tables).fact('format')
  if (found === format) return
  if (found !== undefined) throw new DamagedData(`its format is ${JSON.stringify(found)}, not ${format}`)
  if (segmentsIn(folder).length > 0) throw new DamagedData('it is empty')
  await tables.commit([factRow('format', format)])
}
