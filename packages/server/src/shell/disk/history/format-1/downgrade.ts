/** Converts a stopped server's history back to format 1, for releases up to feature level 6. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ClosedHistory } from '@jwp/server/core/internal'
import { CannotStart } from '../../../server-process-options.js'
import { DiskStore } from '../../disk-store.js'
import { describeTrouble } from '../../disk-trouble.js'
import { historyFolder, oldHistoryFolder, spentHistoryFolders } from '../../set-aside.js'
import { eraseFolder, isFormat1, openFolder, renameFolder, type HistoryOptions } from '../folders.js'
import { openHistory } from '../open-history.js'
import { writeOldHistory } from './writer.js'

/** The newest format of a data folder that those releases read. */
const oldDataFormat = 10
/** The conversion gives up before it leaves other programs less disk space than this. */
const minFreeBytes = 16_777_216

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
  if (!existsSync(join(path, 'data.mdb')))
    throw new CannotStart('data', `${path} is not a server's data directory`)
  const options = { path, sync: true }
  const log = await DiskStore.open(options)
  try {
    if (log.format > oldDataFormat)
      throw new CannotStart(
        'data',
        `${path} is at feature level 7 or later, which older releases cannot read`,
      )
    if (!isFormat1(join(path, historyFolder))) return await convert(options, onProgress)
    for (const name of spentHistoryFolders) await eraseFolder(options, name)
    return { messages: undefined, warnings: [] }
  } catch (error) {
    if (error instanceof CannotStart) throw error
    throw new CannotStart('data', `cannot convert the history in ${path}: ${describeTrouble(error)}`)
  } finally {
    await log.abandon()
  }
}

/** After a crash at any point, `openHistory` finds either the complete new history, or the old one to migrate again. */
async function convert(options: HistoryOptions, onProgress: (bytes: number) => void): Promise<Downgraded> {
  const [draft, replaced] = spentHistoryFolders
  const { files, warnings } = await openHistory(options)
  const history = new ClosedHistory(files)
  const target = await openFolder(options, draft)
  try {
    await writeOldHistory(target, history.copy().parts, history.moment, (bytes) => {
      onProgress(bytes)
      if (bytes > 0 && target.freeBytes < minFreeBytes)
        throw new CannotStart(
          'data',
          `the disk of ${options.path} has no room for the history in the old format, which can be four times as large: free up space, since nothing has changed`,
        )
    })
  } catch (error) {
    await eraseFolder(options, draft)
    throw error
  } finally {
    files.close()
  }
  await renameFolder(options, draft, oldHistoryFolder)
  await renameFolder(options, historyFolder, replaced)
  await renameFolder(options, oldHistoryFolder, historyFolder)
  await eraseFolder(options, replaced)
  return { messages: history.topics.count, warnings: [...warnings, ...history.store.segments.warnings] }
}
