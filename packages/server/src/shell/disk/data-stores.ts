/** The two stores of a data folder, opened and closed together: the log with its tables, and the history. */
import type { HistoryWrite, ServerInput, ServerOptions } from '@jwp/server/core'
import { CannotStart } from '../server-process-options.js'
import { DiskStore, type DiskStoreOptions } from './disk-store.js'
import { describeTrouble } from './disk-trouble.js'
import type { HistoryCopy } from './history/history-copy.js'
import type { IndexCheck } from './history/index-check.js'
import { checkHistory, openHistory, type OpenHistory } from './history/open-history.js'
import { checkFile } from './lmdb-file.js'

export class DataStores {
  readonly log: DiskStore
  readonly #history: OpenHistory
  readonly #path: string
  #handle: (input: ServerInput) => void = () => undefined

  private constructor(path: string, log: DiskStore, history: OpenHistory) {
    this.#path = path
    this.log = log
    this.#history = history
  }

  /** @throws CannotStart */
  static async open(options: DiskStoreOptions): Promise<DataStores> {
    const { path, sync } = options
    let check: IndexCheck | undefined
    let log: DiskStore | undefined
    try {
      // Both checks run at once, as soon as the folder is locked.
      log = await DiskStore.open(options, () => {
        check = checkHistory(path)
        return checkFile(path)
      })
      return new DataStores(path, log, await openHistory({ path, sync }, check))
    } catch (error) {
      await check?.stop()
      await log?.abandon()
      if (error instanceof CannotStart) throw error
      throw new CannotStart('data', `cannot use the history in ${path}: ${describeTrouble(error)}`)
    }
  }

  takeForCore(): ServerOptions['disk'] {
    return { ...this.log.takeForCore(), history: this.#history.store }
  }

  /** Starts the history's background work. */
  start(handle: (input: ServerInput) => void, warn: (info: string) => void): void {
    const { store, warning, failed } = this.#history
    this.#handle = handle
    if (warning !== undefined) warn(warning)
    store.start({ warn, onDamaged: (chunks) => this.#handle({ type: 'history-damaged', chunks }) })
    void failed.then((info) => {
      this.#handle({ type: 'store-failed', info })
    })
  }

  storeHistory(write: HistoryWrite): void {
    void this.#history.store.write(write).then(
      () => this.#handle({ type: 'history-stored' }),
      (error: unknown) => {
        const info = `cannot write the history in ${this.#path}: ${describeTrouble(error)}`
        this.#handle({ type: 'store-failed', info })
      },
    )
  }

  copyHistory(): HistoryCopy | undefined {
    return this.#history.store.copy()
  }

  async close(): Promise<void> {
    await this.#closeHistory()
    await this.log.close()
  }

  /** As if the process had been killed. */
  async abandon(): Promise<void> {
    await Promise.all([this.#closeHistory(), this.log.abandon()])
  }

  #closeHistory(): Promise<void> {
    this.#handle = () => undefined
    return this.#history.close()
  }
}
