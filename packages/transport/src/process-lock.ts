/**
 * An exclusive lock on a path. Two clocks on one file could issue a timestamp twice, and two servers would corrupt one
 * data folder.
 *
 * It is a kernel lock on an open file beside the path. It ends with the process, however that exits, and works between
 * containers that cannot see each other's processes. The file is never removed, since a second process could then lock
 * a new one. Its content only names the holder.
 */
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readlinkSync,
  statSync,
  writeSync,
} from 'node:fs'
import { hostname } from 'node:os'
import { loadFileAddon } from './file-addon.js'

export class LockedByProcess extends Error {
  /**
   * @param holder a description such as `process 17`
   * @param path the lock file
   */
  constructor(
    readonly holder: string,
    readonly path: string,
  ) {
    super(`${holder} holds ${path}`)
  }
}

/**
 * @param path what is to be locked; the lock is on the file `path.lock` beside it
 * @returns a function that gives the lock back
 * @throws LockedByProcess while another process holds it, or this one does already
 */
export function lockForProcess(path: string): () => void {
  // Load the addon before creating the lock file, so that a failure leaves none behind. A clock that finds a lock file
  // without its state file would report that state as lost.
  loadFileAddon()
  const lockPath = `${path}.lock`
  for (let attempt = 0; attempt < attempts; attempt++) {
    const file = openSync(lockPath, constants.O_RDWR | constants.O_CREAT, 0o600)
    try {
      if (!tryLock(file)) throw new LockedByProcess(holderOf(lockPath), lockPath)
      if (isStillAt(lockPath, file)) return hold(file)
    } catch (error) {
      closeSync(file)
      throw error
    }
    closeSync(file)
  }
  throw new Error(`another program keeps replacing ${lockPath}`)
}

/** A retry is needed only if another program removes the lock file between opening and locking it. */
const attempts = 3

function hold(file: number): () => void {
  try {
    ftruncateSync(file)
    writeSync(file, JSON.stringify({ pid: process.pid, ...hostAndNamespace() }), 0)
  } catch {
    // The disk may be full. The lock works without the holder's description.
  }
  let isHeld = true
  return () => {
    if (!isHeld) return
    isHeld = false
    closeSync(file)
  }
}

/** A lock on a file that was removed meanwhile keeps no process out. */
function isStillAt(path: string, file: number): boolean {
  const there = statSync(path, { throwIfNoEntry: false })
  const held = fstatSync(file)
  return there?.ino === held.ino && there.dev === held.dev
}

/**
 * Describes the holder named in the lock file, with its host or container if that differs, since process ids are local.
 */
function holderOf(lockPath: string): string {
  try {
    const { pid, host, space } = JSON.parse(readFileSync(lockPath, 'utf8')) as Record<string, unknown>
    if (typeof pid !== 'number') return 'another process'
    const here = hostAndNamespace()
    if (host !== here.host) return `process ${pid} on ${String(host)}`
    return space === here.space ? `process ${pid}` : `process ${pid} of another container`
  } catch {
    return 'another process'
  }
}

/** This process's host name and PID namespace. */
function hostAndNamespace(): { host: string; space: string } {
  try {
    return { host: hostname(), space: readlinkSync('/proc/self/ns/pid') }
  } catch {
    return { host: hostname(), space: '' }
  }
}

/** A lock on Windows also blocks reads, so it covers one byte far beyond the text that names the holder. */
const windowsLockOffset = 2 ** 30

function tryLock(file: number): boolean {
  if (process.platform !== 'win32') return loadFileAddon().tryLock(file)
  try {
    return loadFileAddon().tryLock(file, windowsLockOffset, 1)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EBUSY') return false
    throw error
  }
}
