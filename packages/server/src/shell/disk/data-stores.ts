/** The two stores of a data folder, opened and closed together: the log with its tables, and the history. */
import type { HistoryWrite, ServerInput, ServerOptions } from '@jwp/server/core'
import { CannotStart } from '../server-process-options.js'
import { DiskStore, type DiskStoreOptions } from './disk-store.js'
import { describeTrouble } from './disk-trouble.js'
import type { HistoryCopy } from './history/history-copy.js'
import type { IndexCheck } from './history/index-check.js'
import { checkHistory, openHistory, reclaimHistory } from './history/open-history.js'
import { ReplaceableHistory } from './history/replaceable-history.js'
import { checkFile } from './lmdb-file.js'

export class DataStores {
  private constructor(
    readonly log: DiskStore,
    private readonly history: ReplaceableHistory,
  ) {}

  /** @throws CannotStart */
  static async open(options: DiskStoreOptions): Promise<DataStores> {
    const { path, sync } = options
    // Ignore errors here: opening the stores below reports them.
    await reclaimHistory({ path, sync }).catch(() => undefined)
    let check: IndexCheck | undefined
    let log: DiskStore | undefined
    try {
      // The integrity checks of the log and of the history run concurrently, as soon as the folder is locked.
      log = await DiskStore.open(options, () => {
        check = checkHistory(path)
        return checkFile(path)
      })
      const history = await openHistory({ path, sync }, check)
      return new DataStores(log, new ReplaceableHistory({ path, sync }, history))
    } catch (error) {
      await check?.stop()
      await log?.abandon()
      if (error instanceof CannotStart) throw error
      throw new CannotStart('data', `cannot use the history in ${path}: ${describeTrouble(error)}`)
    }
  }

  takeForCore(): ServerOptions['disk'] {
    return { ...this.log.takeForCore(), history: this.history }
  }

  /** Starts the history's background work. */
  start(handle: (input: ServerInput) => void, warn: (info: string) => void): void {
    this.history.start({ handle, warn })
  }

  storeHistory(write: HistoryWrite): void {
    this.history.write(write)
  }

  copyHistory(): HistoryCopy | undefined {
    return this.history.copy()
  }

  async close(): Promise<void> {
    await this.history.close()
    await this.log.close()
  }

  /** Closes the stores as if the process had been killed. */
  async abandon(): Promise<void> {
    await Promise.all([this.history.close(), this.log.abandon()])
  }
}
