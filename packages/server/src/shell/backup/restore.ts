/** Checks a backup, and restores it into a data folder from which a server can start. */
import { randomBytes } from 'node:crypto'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { count, countOf } from '@jwp/protocol'
import { restoredState, type StoredState } from '@jwp/server/core'
import { ChangeWriter } from '../disk/tables/change-writer.js'
import { DataFolder } from '../disk/folder/data-folder.js'
import { describeFault } from '../disk/folder/disk-faults.js'
import { onBehalfOfOwner } from '../disk/folder/folder-owner.js'
import { makeJournal } from '../disk/journal/journal.js'
import { fact, readContents } from '../disk/tables/read-state.js'
import { encodeRecord } from '../disk/records/record.js'
import { firstFormat, openTables } from '../disk/tables/tables.js'
import { nodePlatform } from '../common/platform.js'
import { CannotStart } from '../options/server-process-options.js'
import { NoBackup, openBackup, type AboutBackup } from './backup-file.js'
import { countHistory, restoreHistory, type HistoryCounts } from './history-section.js'

/** Names that the operating system creates in an otherwise empty folder. */
const systemFiles = new Set(['lost+found', '.DS_Store'])

export interface BackupContents {
  readonly about: AboutBackup
  /** The number of retained log entries. */
  readonly entries: number
  /** Absent if the backup has no history. */
  readonly history?: HistoryCounts
}

/**
 * Reads the whole backup to validate it.
 * @throws NoBackup
 */
export async function checkBackup(path: string): Promise<BackupContents> {
  const { about, messages, history } = await openBackup(path)
  let entries = 0
  await readOrReject(path, async () => {
    for await (const message of messages()) if (message.type === 'LOG') entries += countOf(message.runs)
  })
  if (history === undefined) return { about, entries }
  const counts = await readOrReject(path, () => countHistory(history()))
  return { about, entries, ...(counts.messages > 0 && { history: counts }) }
}

/**
 * Creates a data folder from which a server founds a new cluster. On failure, the folder is left empty. If root
 * calls this, the files go to the owner of the folder, or of the folder in which it is created.
 * @throws NoBackup
 * @throws CannotStart when the folder is not empty, or cannot be used
 */
export async function restoreBackup(
  path: string,
  folder: string,
  onProgress: (historyBytes: number) => void = () => undefined,
): Promise<AboutBackup> {
  refuseUsed(folder)
  const { about, messages, history } = await openBackup(path)
  const state = await readOrReject(path, () =>
    restoredState(messages(), {
      platform: nodePlatform,
      made: about.made,
      unique: randomBytes(4).toString('hex'),
    }),
  )
  await onBehalfOfOwner(folder, folder, () =>
    writeNew(folder, async () => {
      if (history !== undefined) await restoreHistory(history, folder, onProgress)
      await fill(folder, state)
    }),
  )
  return about
}

async function writeNew(folder: string, write: () => Promise<void>): Promise<void> {
  const data = new DataFolder(folder)
  try {
    await write()
    data.hasBegun()
  } catch (error) {
    for (const name of namesIn(folder)) rmSync(join(folder, name), { recursive: true, force: true })
    throw new CannotStart('data', `cannot write to ${folder}: ${describeFault(error)}`)
  } finally {
    data.close()
  }
}

async function fill(folder: string, state: StoredState): Promise<void> {
  const { base, runs, commit, highestEpochNumber } = state
  const tables = await openTables(folder, { sync: true })
  try {
    makeJournal(folder)
    const change = { number: 1, restart: base, append: { from: base.index + 1, runs } }
    const changes = [{ ...change, commit, highestEpochNumber }]
    await new ChangeWriter(tables, readContents(tables).shape).write([{ changes }], 0)
    // Store no server name: the first server that starts with this folder claims it.
    tables.root.transactionSync(() => {
      // Set the folder's format version, unless the write above has already set a newer one that its entries need.
      if (fact(tables, 'format', count) === undefined)
        tables.digests.put(tables.facts, 'format', encodeRecord(firstFormat))
      tables.digests.put(tables.facts, 'starts', encodeRecord(1))
      tables.digests.store()
    })
  } finally {
    await tables.root.close()
  }
}

/** @throws CannotStart */
function refuseUsed(folder: string): void {
  const [name] = namesIn(folder)
  if (name !== undefined)
    throw new CannotStart(
      'data',
      `${folder} is not empty (it contains ${name}): restore into an empty directory`,
    )
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder).filter((name) => !systemFiles.has(name))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw new CannotStart('data', `cannot use ${folder}: ${describeFault(error)}`)
  }
}

/** Reports a read error as an invalid backup. The checksum has matched, so the file was written that way. */
async function readOrReject<Result>(path: string, read: () => Promise<Result>): Promise<Result> {
  try {
    return await read()
  } catch (error) {
    throw new NoBackup(`${path} is invalid: ${(error as Error).message}`, { cause: error })
  }
}
