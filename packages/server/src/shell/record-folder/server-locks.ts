/**
 * Each server holds a lock in its cluster's folder while it runs. A lock file that nobody holds proves that the server
 * has ended, which a refused connection does not. A missing file proves nothing.
 */
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { MemberId } from '@jwp/protocol/internal'
import { LockedByProcess, lockForProcess } from '@jwp/transport'

export interface LockHolder {
  /** The id of the process. For a server without a disk, that is also its member id. */
  readonly id: MemberId
  readonly hasDisk: boolean
}

const suffix = '.lock'
const draftPrefix = 'draft-'

const nameOf = ({ id, hasDisk }: LockHolder): string =>
  `${hasDisk ? 'disk' : 'memory'}-${createHash('sha256').update(id).digest('hex').slice(0, 32)}`

const namesIn = (folder: string): string[] =>
  readdirSync(folder)
    .filter((file) => file.endsWith(suffix) && !file.startsWith(draftPrefix))
    .map((file) => file.slice(0, -suffix.length))

export const hasLockFile = (folder: string, holder: LockHolder): boolean =>
  existsSync(join(folder, nameOf(holder) + suffix))

/** @returns a function that gives the lock back */
export function takeLock(folder: string, holder: LockHolder): () => void {
  // Others must not see the file before it is locked, or they would take this server for ended.
  const draft = join(folder, `${draftPrefix}${nameOf(holder)}`)
  const unlock = lockForProcess(draft)
  try {
    renameSync(draft + suffix, join(folder, nameOf(holder) + suffix))
  } catch (error) {
    unlock()
    throw error
  }
  return unlock
}

function isHeld(folder: string, name: string): boolean {
  try {
    lockForProcess(join(folder, name))()
    return false
  } catch (error) {
    if (error instanceof LockedByProcess) return true
    throw error
  }
}

/** Whether this member had no disk, and has ended. */
export function hasEndedForGood(folder: string, id: MemberId): boolean {
  const holder = { id, hasDisk: false }
  return hasLockFile(folder, holder) && !isHeld(folder, nameOf(holder))
}

export const isAnyRunning = (folder: string): boolean => namesIn(folder).some((name) => isHeld(folder, name))

export const hasAnyDisk = (folder: string): boolean =>
  namesIn(folder).some((name) => name.startsWith('disk-'))

/** Removes the files of servers that have ended, unless they may be needed to prove that. */
export function removeEnded(folder: string, members: readonly MemberId[]): void {
  const needed = new Set(members.map((id) => nameOf({ id, hasDisk: false })))
  for (const name of namesIn(folder))
    if (!needed.has(name) && !isHeld(folder, name)) rmSync(join(folder, name + suffix), { force: true })
}
