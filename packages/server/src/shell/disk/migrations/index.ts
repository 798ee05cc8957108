/**
 * The only entry to the code that knows old stored formats. A migration converts files, and leaves every log entry at
 * its index, since sessions hold positions. The converters are loaded only for a folder that needs them.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { historyFolder } from '../folder/set-aside.js'
import type { HistoryOptions } from '../history/folders.js'
import { isConverting, isFormat1, oldHistoryFolder, settleFolders } from './history-1/conversion-folders.js'

/** The format of the tables that `migrateTables` converts. */
export const oldTablesFormat = 1

/** The caller must hold the folder's lock. @throws DamagedData or CannotStart */
export async function migrateTables(path: string, onProgress: (progress: string) => void): Promise<void> {
  const { migrate } = await import('./tables-1/migrate.js')
  await migrate(path, onProgress)
}

/** Whether the history has an old format, or a conversion of it was interrupted. */
export const needsHistoryMigration = (options: HistoryOptions): boolean =>
  isConverting(options) || isFormat1(join(options.path, historyFolder))

/**
 * Brings the history to the current format, from whatever step a conversion has reached.
 * @throws CannotStart or a system error
 */
export async function migrateHistory(options: HistoryOptions, warn: (info: string) => void): Promise<void> {
  const { path } = options
  await settleFolders(options, warn)
  if (!isFormat1(join(path, historyFolder)) && !existsSync(join(path, oldHistoryFolder))) return
  const { migrate } = await import('./history-1/migrate.js')
  await migrate(options, warn)
}

/** Frees unused disk blocks of a history that awaits its migration. One that is half converted is left alone. */
export async function reclaimBeforeMigration(options: HistoryOptions): Promise<void> {
  if (isConverting(options)) return
  const { reclaimOldHistory } = await import('./history-1/migrate.js')
  await reclaimOldHistory(join(options.path, historyFolder), options.sync)
}
