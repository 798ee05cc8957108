/**
 * Moves a data folder's contents into a subfolder, so that the server can start afresh. That needs no permissions
 * elsewhere and no free space. Nothing is deleted.
 */
import { existsSync, mkdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { lockForProcess } from '@jwp/transport'
import { CannotStart } from '../../options/server-process-options.js'
import { describeFault } from './disk-faults.js'
import { stageFile } from './folder-stage.js'
import { journalFiles } from '../journal/journal.js'

export const historyFolder = 'history'

/**
 * The files to move, into a folder such as `aside-2026-11-28T05-30-00Z`. The stage file goes last, since it shows that
 * the folder had data.
 */
const files = [historyFolder, 'data.mdb', 'lock.mdb', ...journalFiles, stageFile]

/**
 * @returns the subfolder that now holds the contents
 * @throws CannotStart
 */
export function setAside(path: string, nowMs: number): string {
  try {
    const unlock = lockForProcess(join(path, 'server'))
    try {
      return moveAside(path, files, nowMs)
    } finally {
      unlock()
    }
  } catch (error) {
    throw new CannotStart('data', `cannot move aside what is in ${path}: ${describeFault(error)}`)
  }
}

/** The caller has locked the folder. @returns where the files are now */
export function moveAside(path: string, names: readonly string[], nowMs: number): string {
  const stamp = new Date(nowMs).toISOString().replace(/\.\d+/, '').replaceAll(':', '-')
  const target = newFolder(join(path, `aside-${stamp}`))
  for (const file of names) if (existsSync(join(path, file))) renameSync(join(path, file), join(target, file))
  return target
}

/** Creates the folder, with a numeric suffix if the name is taken. */
function newFolder(name: string): string {
  for (let number = 1; ; number++) {
    const path = number === 1 ? name : `${name}-${number}`
    if (existsSync(path)) continue
    mkdirSync(path, { mode: 0o700 })
    return path
  }
}
