/**
 * Prepares the `--data` folder before its files are opened: creates it if needed, locks it for this process, and checks
 * that it is writable and either empty or a server's.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readdirSync,
  rmSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { LockedByProcess, lockForProcess, makeFolder } from '@jwp/transport'
import { FileAddonUnavailable } from '@jwp/transport/internal'
import { CannotStart } from '../../options/server-process-options.js'
import { describeFault } from './disk-faults.js'
import { beginFolder, stageFile, stageOf, writeStage } from './folder-stage.js'
import { historyFolder } from './set-aside.js'

/** The free space needed at start-up, in bytes, for the files that LMDB maps and a first transaction. */
const minFreeBytes = 262_144

/** Names allowed besides the database: a clock's files, the operating system's, and the server's auxiliary files. */
const harmless =
  /^(clock\.json.*|lost\+found|\.DS_Store|server\.lock.*|folder\.json.*|journal-[12]|aside-.*|format-1\.(mdb|tmp))$/

export class DataFolder {
  readonly path: string
  readonly #unlock: () => void

  /** @throws CannotStart if the folder cannot be used; its contents are then unchanged */
  constructor(path: string) {
    this.path = path
    try {
      makeFolder(path, 0o700)
      // Check before locking, so that no lock file is left in a folder that is not ours.
      this.#refuseForeign()
      this.#unlock = lockForProcess(join(path, 'server'))
    } catch (error) {
      if (error instanceof CannotStart) throw error
      if (error instanceof FileAddonUnavailable) throw new CannotStart('data', error.message)
      if (error instanceof LockedByProcess)
        throw new CannotStart('data', `${error.holder} uses ${path}: stop it, or use another --data`)
      throw new CannotStart('data', `cannot use ${path}: ${describeFault(error)}`)
    }
    try {
      this.#tryToWrite()
      beginFolder(path)
    } catch (error) {
      this.close()
      if (error instanceof CannotStart) throw error
      throw new CannotStart('data', `cannot use ${path}: ${describeFault(error)}`)
    }
  }

  /** Whether the folder holds, or has held, a server's data. */
  get isInUse(): boolean {
    return stageOf(this.path) === 'in use'
  }

  /** Records that the first transaction is on disk. From then on, an empty or missing database means data loss. */
  hasBegun(): void {
    if (!this.isInUse) writeStage(this.path, 'in use')
  }

  /** Other processes may use the folder from now on. */
  close(): void {
    this.#unlock()
  }

  #refuseForeign(): void {
    if (existsSync(join(this.path, 'data.mdb'))) return
    const names = readdirSync(this.path)
    // An unrelated folder may also contain something named `history`. Accept that name only if `stageFile` shows that a
    // server has used the folder.
    const own = names.includes(stageFile) ? ['lock.mdb', historyFolder] : ['lock.mdb']
    const foreign = names.find((name) => !own.includes(name) && !harmless.test(name))
    if (foreign !== undefined)
      throw new CannotStart(
        'data',
        `${this.path} is not empty and is not a JWP data directory (it contains ${foreign}): give --data a dedicated directory`,
      )
  }

  /** Makes a trial write, so that a full or read-only disk fails at start-up rather than at the first message. */
  #tryToWrite(): void {
    const trial = join(this.path, 'server.lock.trial')
    try {
      const handle = openSync(trial, 'w', 0o600)
      try {
        writeTrial(handle, 0)
      } finally {
        closeSync(handle)
      }
    } finally {
      rmSync(trial, { force: true })
    }
  }
}

/**
 * Tries to extend `data.mdb`, undoes that, and returns the system's error, if any. LMDB's own errors do not reveal a
 * full disk. Call only after a failure, when no transaction is writing.
 */
export function whyNoGrowth(folder: string): unknown {
  try {
    const file = openSync(join(folder, 'data.mdb'), 'r+')
    try {
      const { size } = fstatSync(file)
      try {
        writeTrial(file, size)
      } finally {
        ftruncateSync(file, size)
      }
    } finally {
      closeSync(file)
    }
    return undefined
  } catch (error) {
    return error
  }
}

/** Writes in a loop, because a write that fills the disk is only short, and it is the next one that fails. */
function writeTrial(file: number, position: number): void {
  const trial = Buffer.alloc(minFreeBytes)
  for (let at = 0; at < trial.length;) at += writeSync(file, trial, at, trial.length - at, position + at)
  fsyncSync(file)
}
