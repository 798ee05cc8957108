/**
 * A small file records a data folder's stage: `beginning` until the first transaction is on disk, then `in use`. If the
 * LMDB file is empty or missing, the stage distinguishes a server that was killed during its first start from lost
 * data.
 */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFileSync } from '@jwp/transport/internal'
import { DamagedFolder } from './damaged-folder.js'

export const stageFile = 'folder.json'

export type FolderStage = 'beginning' | 'in use'

/**
 * @throws DamagedFolder if the folder had data that is now missing
 * @throws a system error
 */
export function beginFolder(path: string): void {
  const data = statSync(join(path, 'data.mdb'), { throwIfNoEntry: false })
  if (data !== undefined && data.size > 0) return
  const stage = stageOf(path)
  if (stage === 'beginning') return
  // In folders of releases without a stage file, only LMDB's lock file shows earlier use.
  if (stage === 'in use' || existsSync(join(path, 'lock.mdb')))
    throw new DamagedFolder(path, `data.mdb is ${data === undefined ? 'missing' : 'empty'}`)
  writeStage(path, 'beginning')
}

/** Reads whether the data folder is new or in use. Returns undefined if it has no stage file. */
export function stageOf(path: string): FolderStage | undefined {
  try {
    const { stage } = JSON.parse(readFileSync(join(path, stageFile), 'utf8')) as { stage?: unknown }
    return stage === 'beginning' ? 'beginning' : 'in use'
  } catch (error) {
    // A truncated or unreadable stage file still shows that the folder was used.
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : 'in use'
  }
}

export function writeStage(path: string, stage: FolderStage): void {
  replaceFileSync(join(path, stageFile), JSON.stringify({ stage }))
}
