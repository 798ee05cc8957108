/** The two stores of a data folder, opened and closed together: the log with its tables, and the history. */
import { existsSync } from 'node:fs'
import type { ServerInput, ServerOptions } from '@jwp/server/core'
import type { FileWrite } from '@jwp/server/core/internal'
import { CannotStart } from '../options/server-process-options.js'
import { DiskStore, type DiskStoreOptions } from './disk-store.js'
import { describeFault } from './folder/disk-faults.js'
import { openHistory, reclaimHistory, type OpenHistory } from './open-history.js'

const measureEveryMs = 1_000

export class DataStores {
  #handle: ((input: ServerInput) => void) | undefined
  #measuring: NodeJS.Timeout | undefined
  #writing: Promise<void> | undefined

  private constructor(
    readonly log: DiskStore,
    private readonly history: OpenHistory,
  ) {}

  /** @throws CannotStart */
  static async open(options: DiskStoreOptions): Promise<DataStores> {
    // Ignore errors here: opening the stores below reports them.
    await reclaimHistory(options).catch(() => undefined)
    const log = await DiskStore.open(options)
    try {
      return new DataStores(log, await openHistory(options))
    } catch (error) {
      await log.abandon()
      if (error instanceof CannotStart) throw error
      throw new CannotStart('data', `cannot use the history in ${options.path}: ${describeFault(error)}`)
    }
  }

  takeForCore(): ServerOptions['disk'] {
    return { ...this.log.takeForCore(), historyFiles: this.history.files }
  }

  start(handle: (input: ServerInput) => void, warn: (info: string) => void): void {
    const { files, warnings } = this.history
    this.#handle = handle
    files.warn = warn
    for (const info of warnings) warn(info)
    this.#measuring = setInterval(
      () => void Promise.all([files.measure(), files.check()]),
      measureEveryMs,
    ).unref()
  }

  writeHistory(write: FileWrite): void {
    const { files } = this.history
    if (this.#handle === undefined && this.#measuring !== undefined) return
    this.#writing = files.write(write).then(
      () => this.#handle?.({ type: 'history-stored' }),
      (error: unknown) => {
        const info = `cannot write the history in ${files.folder}: ${existsSync(files.folder) ? describeFault(error) : 'the directory has been removed'}`
        this.#handle?.({ type: 'store-failed', info })
      },
    )
  }

  async close(): Promise<void> {
    await this.#closeHistory()
    await this.log.close()
  }

  /** Closes the stores as if the process had been killed. */
  async abandon(): Promise<void> {
    await Promise.all([this.#closeHistory(), this.log.abandon()])
  }

  /** Waits for the write in progress. */
  async #closeHistory(): Promise<void> {
    this.#handle = undefined
    clearInterval(this.#measuring)
    await this.#writing
    this.history.files.close()
  }
}
