/** Converts a stopped server's history back to format 1, for releases up to feature level 6. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ClosedHistory } from '@jwp/server/core/internal'
import { CannotStart } from '../../../options/server-process-options.js'
import { DiskStore } from '../../disk-store.js'
import { describeFault } from '../../folder/disk-faults.js'
import { onBehalfOfOwner } from '../../folder/folder-owner.js'
import { historyFolder } from '../../folder/set-aside.js'
import {
  downgradedFolder,
  draftFolder,
  eraseFolder,
  isFormat1,
  openFolder,
  renameFolder,
  settleFolders,
  type HistoryOptions,
} from '../folders.js'
import { openHistory } from '../open-history.js'
import { inMebibytes } from './migrate.js'
import { writeOldHistory } from './writer.js'

/** The newest format of a data folder that those releases read. */
const oldDataFormat = 10
/** The conversion gives up before it leaves other programs less disk space than this. */
const minFreeBytes = 16_777_216

/**
 * Those releases count each chunk's overhead towards byte limits, and would expire messages if there were more chunks
 * than they had made. The batches are therefore four times as large as theirs.
 */
const batchScale = 8

export interface Downgraded {
  /** The number of messages converted. Undefined if the history had format 1 already. */
  readonly messages: number | undefined
  readonly warnings: readonly string[]
}

/** @throws CannotStart; the folder then still works with this release */
export async function downgradeFolder(
  path: string,
  onProgress: (bytes: number) => void,
): Promise<Downgraded> {
  const log = join(path, 'data.mdb')
  if (!existsSync(log)) throw new CannotStart('data', `${path} is not a server's data directory`)
  return onBehalfOfOwner(path, log, () => downgrade(path, onProgress))
}

async function downgrade(path: string, onProgress: (bytes: number) => void): Promise<Downgraded> {
  const options = { path, sync: true }
  const log = await DiskStore.open(options)
  try {
    if (log.format > oldDataFormat)
      throw new CannotStart(
        'data',
        `${path} is at feature level 7 or later, which older releases cannot read`,
      )
    const warnings: string[] = []
    const warn = (info: string): void => void warnings.push(info)
    await settleFolders(options, warn)
    const isOld = isFormat1(join(path, historyFolder))
    return { messages: isOld ? undefined : await convert(options, onProgress, warn), warnings }
  } catch (error) {
    if (error instanceof CannotStart) throw error
    throw new CannotStart('data', `cannot convert the history in ${path}: ${describeFault(error)}`)
  } finally {
    await log.abandon()
  }
}

/**
 * After a crash at any point, `openHistory` finds either the complete new history, or the old one to migrate again.
 * @returns the number of messages
 */
async function convert(
  options: HistoryOptions,
  onProgress: (bytes: number) => void,
  warn: (info: string) => void,
): Promise<number> {
  const { files, warnings } = await openHistory(options)
  const history = new ClosedHistory(files)
  const target = await openFolder(options, draftFolder)
  const { freeBytes } = target
  try {
    await writeOldHistory(target, history.copy(batchScale).parts, history.moment, (bytes) => {
      onProgress(bytes)
      if (bytes > 0 && target.freeBytes < minFreeBytes)
        throw new CannotStart(
          'data',
          `the disk of ${options.path} has only ${inMebibytes(freeBytes)} free, but the history's ${inMebibytes(history.topics.bytes)} can be four times as large in the old format: free up space, since nothing has changed`,
        )
    })
  } catch (error) {
    await eraseFolder(options, draftFolder)
    throw error
  } finally {
    files.close()
  }
  await renameFolder(options, draftFolder, downgradedFolder)
  await settleFolders(options, warn)
  for (const info of [...warnings, ...history.store.segments.warnings]) warn(info)
  return history.topics.count
}
