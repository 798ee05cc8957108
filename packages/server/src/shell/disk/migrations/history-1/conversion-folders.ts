/**
 * The subfolders of a data folder's `history/`, whose names show how far a conversion between formats has come. All
 * work stays within `history/`, which may be a mount point or a link, and which an older release sets aside whole.
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { FileChange } from '@jwp/server/core/internal'
import { flushFolder } from '@jwp/transport/internal'
import { historyFolder, moveAside } from '../../folder/set-aside.js'
import { DiskFiles } from '../../history/disk-files.js'
import { openFolder, type HistoryOptions } from '../../history/folders.js'

/** A history of format 1, while it is being migrated. */
export const oldHistoryFolder = join(historyFolder, 'format-1')
/** What a downgrade was writing. Releases of feature levels 7 and 8 had a command that converted back to format 1. */
const draftFolder = join(historyFolder, 'draft')
/** The complete result of a downgrade, which replaces the files beside it. */
const downgradedFolder = join(historyFolder, 'downgraded')
/** Its files and those beside it are one history of format 1. */
const movingFolder = join(historyFolder, 'moving')
const conversionFolders = [movingFolder, oldHistoryFolder, downgradedFolder]
const indexFile = 'data.mdb'

const isNumbered = (name: string): boolean => /^\d{10}\./.test(name)
export const isSegment = (name: string): boolean => /^\d{10}\.segment$/.test(name)
export const segmentName = (segment: number): string => `${String(segment).padStart(10, '0')}.segment`

/** Format 1 has its index in LMDB, and format 2 has none there. */
export const isFormat1 = (folder: string): boolean => existsSync(join(folder, indexFile))

export const isConverting = ({ path }: HistoryOptions): boolean =>
  conversionFolders.some((name) => existsSync(join(path, name)))

async function renameFolder({ path, sync }: HistoryOptions, from: string, to: string): Promise<void> {
  renameSync(join(path, from), join(path, to))
  if (sync) await flushFolder(dirname(join(path, to)))
}

/** The changes that overwrite a file with zeros, and remove it. */
export const erasureOf = (name: string): FileChange[] => [
  { does: 'truncate', name, length: 0 },
  { does: 'remove', name },
]

/** Removes a subfolder, if it exists. */
export async function eraseFolder(options: HistoryOptions, name: string): Promise<void> {
  const folder = join(options.path, name)
  if (!existsSync(folder)) return
  await eraseFiles(options, name)
  rmSync(folder, { recursive: true, force: true })
  if (options.sync) await flushFolder(dirname(folder))
}

/** Messages are overwritten, since a later purge may cover them. */
async function eraseFiles({ path, sync }: HistoryOptions, name: string): Promise<void> {
  const files = await DiskFiles.open(join(path, name), sync)
  for (const file of readdirSync(files.folder).filter(isNumbered)) await files.write([erasureOf(file)])
}

/** Moves the history, which has format 1, into `oldHistoryFolder`. @param markers its files without a number */
export async function makeWayForMigration(
  options: HistoryOptions,
  markers: readonly string[],
): Promise<void> {
  await openFolder(options, movingFolder)
  const files = readdirSync(join(options.path, historyFolder))
  const rest = files.filter((name) => isNumbered(name) || markers.includes(name))
  for (const names of [[indexFile], rest]) await moveFiles(options, historyFolder, movingFolder, names)
  await renameFolder(options, movingFolder, oldHistoryFolder)
}

/** Completes a downgrade whose draft is complete, and undoes the other steps that a crash may have interrupted. */
export async function settleFolders(options: HistoryOptions, warn: (info: string) => void): Promise<void> {
  const inData = (name: string): string => join(options.path, name)
  await eraseFolder(options, draftFolder)
  if (isFormat1(inData(historyFolder))) {
    for (const name of conversionFolders.map(inData).filter(isFormat1)) {
      const kept = join(moveAside(dirname(name), [basename(name)], Date.now()), basename(name))
      warn(
        `an older release has begun a new history after an interrupted conversion: the earlier messages are in ${kept}, which you may delete if other servers have them; to go back to them, stop the server and put those files in place of the ones in ${dirname(name)}`,
      )
    }
    await eraseFolder(options, oldHistoryFolder)
  }
  if (existsSync(inData(downgradedFolder))) {
    await eraseFiles(options, historyFolder)
    await renameFolder(options, downgradedFolder, movingFolder)
  }
  if (!existsSync(inData(movingFolder))) return
  const files = readdirSync(inData(movingFolder))
  for (const isIndex of [false, true])
    await moveFiles(
      options,
      movingFolder,
      historyFolder,
      files.filter((name) => (name === indexFile) === isIndex),
    )
  await eraseFolder(options, movingFolder)
}

/** The index moves in first and out last, so that an older release never finds it without its segments. */
async function moveFiles(
  { path, sync }: HistoryOptions,
  from: string,
  to: string,
  names: readonly string[],
): Promise<void> {
  for (const name of names) renameSync(join(path, from, name), join(path, to, name))
  for (const folder of sync ? [to, from] : []) await flushFolder(join(path, folder))
}
