/** Opens `DATA/history`, and migrates an old format. An unusable one is set aside: other servers have copies. */
import { join } from 'node:path'
import { ClosedHistory, Manifest, UnusableManifest } from '@jwp/server/core/internal'
import { lockForProcess } from '@jwp/transport'
import { measureDisk } from './folder/disk-space.js'
import { historyFolder, moveAside } from './folder/set-aside.js'
import type { DiskFiles } from './history/disk-files.js'
import { openFolder, type HistoryOptions } from './history/folders.js'
import { migrateHistory, needsHistoryMigration, reclaimBeforeMigration } from './migrations/index.js'

/** The free space that replaying both journal files may need. */
const startBytes = 16_777_216

export interface OpenHistory {
  readonly files: DiskFiles
  /** What to log if the history was repaired or set aside. */
  readonly warnings: readonly string[]
}

/** @throws CannotStart or a system error */
export async function openHistory(options: HistoryOptions): Promise<OpenHistory> {
  const { path } = options
  const warnings: string[] = []
  await migrateHistory(options, (info) => warnings.push(info))
  const files = await openFolder(options, historyFolder)
  try {
    await files.flush(new Manifest(files).names)
    return { files, warnings }
  } catch (error) {
    files.close()
    if (!(error instanceof UnusableManifest)) throw error
    const aside = moveAside(path, [historyFolder], Date.now())
    warnings.push(
      `the history in ${files.folder} is unusable (${error.message}): moved the history to ${aside}, which you may delete; starting with an empty history, to be copied from other servers`,
    )
    return { files: await openFolder(options, historyFolder), warnings }
  }
}

/**
 * Frees the space of removed messages on a nearly full disk, before the log needs it to replay its journal. It takes
 * the folder's lock itself.
 */
export async function reclaimHistory(options: HistoryOptions): Promise<void> {
  const folder = join(options.path, historyFolder)
  const { freeBytes = Infinity } = (await measureDisk(folder)) ?? {}
  if (freeBytes >= startBytes) return
  const unlock = lockForProcess(join(options.path, 'server'))
  try {
    if (needsHistoryMigration(options)) return await reclaimBeforeMigration(options)
    const files = await openFolder(options, historyFolder)
    try {
      for (const write of new ClosedHistory(files).reclaim()) await files.write(write)
    } finally {
      files.close()
    }
  } finally {
    unlock()
  }
}
