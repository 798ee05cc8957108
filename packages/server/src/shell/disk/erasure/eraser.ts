/**
 * Erases dropped log entries from the disk, where they would otherwise stay until their space is reused. It overwrites
 * both journal files and the unused bytes of `data.mdb`, in steps that each run between two checkpoints.
 */
import { join } from 'node:path'
import type { CheckpointPace } from '../checkpoint-pace.js'
import { journalFiles, type Journal } from '../journal/journal.js'
import { LmdbPages } from '../lmdb/lmdb-pages.js'
import { overwrite, type ByteRange } from '../overwrite.js'
import { unusedBytesOf, type UnusedBytes } from './unused-bytes.js'

/** The bytes of free pages erased per step. Publishers wait for a step if they fill the journal meanwhile. */
const stepBytes = 16_777_216

export interface EraserNeeds {
  readonly folder: string
  readonly sync: boolean
  /** The delay from a drop of log entries to the first erasure step. */
  readonly delayMs: number
  readonly journal: Pick<Journal, 'wipeIdleFile'>
  /** Resolves when no reader is still using an older LMDB snapshot. */
  readonly endOldReads: () => Promise<void>
  /** Asks for a checkpoint. */
  readonly onDue: () => void
}

export class Eraser {
  readonly #needs: EraserNeeds
  #timer: NodeJS.Timeout | undefined
  #isStopped = false
  /** Whether another round of erasure must follow the current one. */
  #isRequested = false
  #journalsLeft = 0
  /** The page of `data.mdb` at which this round continues, or undefined if all are done. */
  #nextPage: number | undefined
  #unused: UnusedBytes | undefined

  constructor(needs: EraserNeeds) {
    this.#needs = needs
  }

  get isDue(): boolean {
    return !this.#isStopped && (this.#isRequested || this.#isInRound)
  }

  /** Schedules a round of erasure, after a drop or at start-up, when earlier drops may not have been erased. */
  schedule(): void {
    if (this.#isStopped) return
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#isRequested = true
      this.#needs.onDue()
    }, this.#needs.delayMs).unref()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  /**
   * Runs one step. Call only after a checkpoint that began while a step was due.
   * @throws DamagedData, or a system error
   */
  async step(pace: CheckpointPace): Promise<void> {
    if (!this.#isInRound) {
      this.#isRequested = false
      this.#journalsLeft = journalFiles.length
      this.#nextPage = 0
    }
    if (this.#journalsLeft > 0) {
      await this.#needs.journal.wipeIdleFile(pace)
      this.#journalsLeft--
    } else this.#nextPage = await this.#erasePages(this.#nextPage!, pace)
  }

  get #isInRound(): boolean {
    return this.#journalsLeft > 0 || this.#nextPage !== undefined
  }

  async #erasePages(from: number, pace: CheckpointPace): Promise<number | undefined> {
    const { folder, sync, endOldReads } = this.#needs
    const path = join(folder, 'data.mdb')
    await endOldReads()
    const file = new LmdbPages(path)
    let ranges: ByteRange[] = []
    try {
      if (this.#unused?.txnId !== file.metas[0].txnId) {
        const unused = await unusedBytesOf(file, this.#unused?.txnId ?? 0, pace)
        ranges = [...unused.slack]
        this.#unused = { ...unused, slack: [] }
      }
    } finally {
      file.close()
    }
    const { isUsed } = this.#unused
    const { pageBytes } = file
    let page = isUsed.indexOf(0, from)
    for (let bytes = 0; page !== -1 && bytes < stepBytes; bytes += pageBytes) {
      ranges.push([page * pageBytes, (page + 1) * pageBytes])
      page = isUsed.indexOf(0, page + 1)
    }
    await overwrite(path, ranges, sync, pace)
    return page === -1 ? undefined : page
  }
}
