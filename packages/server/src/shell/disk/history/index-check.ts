/**
 * Checks the history index for corruption in a child process. The first rows, which are all of a small index, are
 * checked before the server opens it. The rest are checked while the server runs, so that the start-up time does not
 * depend on the index's size.
 */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startCheck } from '../check-process.js'
import { isShort } from '../lmdb-file.js'
import { DamagedData } from '../record.js'
import { segmentsIn } from './segment-files.js'

/** Exists while a check runs in the background. If the server dies meanwhile, the next start waits for a full check. */
const uncheckedFile = 'unchecked'
/** Holds the reason why the next start must repair the index. */
const damagedFile = 'damaged'
export const markerFiles = [uncheckedFile, damagedFile]

const defaultForegroundRows = 20_000

export class IndexCheck {
  /** Why the index cannot be used, as far as is known before opening. */
  readonly beforeOpening: Promise<string | undefined>
  /** Why the index cannot be used, once the whole check has ended; undefined if no damage was found. */
  readonly finished: Promise<string | undefined>
  readonly #folder: string
  #kill: () => void = () => undefined

  constructor(folder: string, foregroundRows = defaultForegroundRows) {
    this.#folder = folder
    let release: (damage: undefined) => void
    const released = new Promise<undefined>((resolve) => (release = resolve))
    this.finished = this.#check(foregroundRows, () => {
      this.#mark(uncheckedFile, '')
      release(undefined)
    }).catch((error: unknown) => (error instanceof DamagedData ? error.message : undefined))
    this.beforeOpening = Promise.race([released, this.finished])
  }

  /** Makes the next start repair the index. */
  markDamaged(damage: string): void {
    this.#mark(damagedFile, damage)
  }

  async stop(): Promise<void> {
    this.#kill()
    await this.finished
  }

  async #check(foregroundRows: number, release: () => void): Promise<string | undefined> {
    const folder = this.#folder
    if (!existsSync(folder)) return undefined
    if (existsSync(join(folder, damagedFile))) return readFileSync(join(folder, damagedFile), 'utf8')
    const path = join(folder, 'data.mdb')
    const bytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0
    if (bytes === 0) return segmentsIn(folder).length > 0 ? 'data.mdb is missing or empty' : undefined
    // A file that is shorter than its header claims may still be intact, since LMDB can leave trailing free pages
    // unwritten. Check it in full before the server starts.
    const isSuspect = isShort(path) || existsSync(join(folder, uncheckedFile))
    const rows = String(isSuspect ? Infinity : foregroundRows)
    const { verdict, kill } = startCheck('@jwp/server/check-history', [folder, rows], bytes, release)
    this.#kill = kill
    const { flaw } = await verdict
    if (flaw === undefined) rmSync(join(folder, uncheckedFile), { force: true })
    return flaw
  }

  #mark(file: string, text: string): void {
    try {
      writeFileSync(join(this.#folder, file), text, { mode: 0o600 })
    } catch {
      // The marker file is not essential: the check at the next start finds the damage again.
    }
  }
}
