/**
 * Writes the core's changes to the data folder, in order and off the event loop. Changes that arrive during a write are
 * batched into the next one.
 */
import type { Address, LogIndex } from '@jwp/protocol'
import { bytesOf, count } from '@jwp/protocol'
import { uniformRuns } from '@jwp/protocol/internal'
import type { LogStore, ServerInput, StoreChange, StoredBlock, StoredState } from '@jwp/server/core'
import { CannotStart } from '../options/server-process-options.js'
import { ChangeKeeper } from './change-keeper.js'
import { ChangeWriter } from './tables/change-writer.js'
import { cannotUse } from './folder/damaged-folder.js'
import { DataFolder, whyNoGrowth } from './folder/data-folder.js'
import type { DiskLogStore } from './tables/disk-log-store.js'
import { describeFault } from './folder/disk-faults.js'
import { Eraser } from './erasure/eraser.js'
import { Journal, makeJournal, readJournal } from './journal/journal.js'
import { checkFile } from './lmdb/lmdb-file.js'
import { migrateTables, oldTablesFormat } from './migrations/index.js'
import { fact, identify, readContents, type FolderContents } from './tables/read-state.js'
import { DamagedData, encodeRecord, isDamage } from './records/record.js'
import {
  firstFormat,
  isReadable,
  newestFormat,
  openTables,
  type Tables,
  type TablesOptions,
} from './tables/tables.js'

/** The approximate limit on message bytes in one write. */
const groupBytes = 4_194_304

/** The longest delay between dropping log entries and starting to overwrite them on disk. */
const maxEraseDelayMs = 30_000

export interface DiskStoreOptions extends TablesOptions {
  readonly path: string
  /** The server's name, if it is known already: another server's folder is then refused before it is migrated. */
  readonly name?: string | undefined
  /** Receives the progress of a migration. */
  readonly onProgress?: (progress: string) => void
}

export class DiskStore {
  /** The contacts stored by the previous run, newest first. */
  readonly contacts: readonly Address[]
  readonly #writer: ChangeWriter
  readonly #log: DiskLogStore
  /** Number of the last write to the journal. */
  readonly #journalled: number
  #journal: Journal | undefined
  /** Undefined until `begin` is called. */
  #keeper: ChangeKeeper | undefined
  #eraser: Eraser | undefined
  readonly #owner: string | undefined
  #restored: StoredState | undefined
  #handle: (input: ServerInput) => void = () => undefined
  #waiting: StoreChange[] = []
  #contacts: readonly Address[] | undefined
  #writing: Promise<void> | undefined
  #isBroken = false

  private constructor(
    private readonly folder: DataFolder,
    private readonly tables: Tables,
    contents: FolderContents,
    private readonly sync: boolean,
  ) {
    this.#restored = contents.state
    this.#log = contents.log
    this.contacts = contents.contacts
    this.#owner = fact(tables, 'server', String)
    this.#journalled = fact(tables, 'journal', count) ?? 0
    this.#writer = new ChangeWriter(tables, contents.shape)
  }

  /**
   * Loads the previous run's state. Replays the journal into the tables, and migrates a folder of format 1.
   * @param check looks for corruption that would crash this process
   * @throws CannotStart
   */
  static async open(
    { path, sync, name, onProgress = () => undefined }: DiskStoreOptions,
    check = checkFile,
  ): Promise<DiskStore> {
    const folder = new DataFolder(path)
    let tables: Tables | undefined
    try {
      // Load LMDB while waiting for the check.
      await Promise.all([check(path), import('lmdb')])
      const { format: version, owner } = await identify(path)
      if (version !== undefined && version !== oldTablesFormat && !isReadable(version))
        throw new CannotStart(
          'data',
          `${path} was written by another version of JWP (its format is ${version}, this one reads ${oldTablesFormat} and ${firstFormat} to ${newestFormat}): start that version, or give --data another folder`,
        )
      if (version === undefined && folder.isInUse) throw new DamagedData('data.mdb contains no server state')
      if (name !== undefined) refuseOtherOwner(path, owner, name)
      if (version === oldTablesFormat) await migrateTables(path, onProgress)
      tables = await openTables(path, { sync })
      tables.digests.verify()
      let contents = readContents(tables)
      contents.log.verify()
      if (version !== undefined && (await replayJournal(folder, tables, contents)))
        contents = readContents(tables)
      return new DiskStore(folder, tables, contents, sync)
    } catch (error) {
      await tables?.root.close()
      folder.close()
      throw cannotUse(path, error)
    }
  }

  /**
   * The core's `disk` option. The restored state is returned only once, so that it can be freed as the core replaces
   * it.
   */
  takeForCore(): { restored?: StoredState; log: LogStore } {
    const restored = this.#restored
    this.#restored = undefined
    const disk = this.#log
    const log: LogStore = {
      get first() {
        return disk.first
      },
      get last() {
        return disk.last
      },
      get changeNumber() {
        return disk.changeNumber
      },
      read: (index, isSparse) => this.#read(index, isSparse),
      // `open` has just verified the blocks.
      scan: () => disk.scan(true),
      prefetch: (index) => disk.prefetch(index),
    }
    return restored === undefined ? { log } : { restored, log }
  }

  /** Like `takeForCore`, but with the whole log in memory. Call it before storing anything. */
  takeRestored(): { restored?: StoredState } {
    const { restored } = this.takeForCore()
    if (restored === undefined) return {}
    return {
      restored: { ...restored, runs: [...this.#log.blocks()].flatMap(({ runs }) => uniformRuns(runs)) },
    }
  }

  #read(index: LogIndex, isSparse?: boolean): StoredBlock {
    try {
      return this.#log.read(index, isSparse)
    } catch (error) {
      const info = `cannot read the log in ${this.folder.path}: ${describeFault(error)}`
      // Report the failure to the core as well as throwing. The caller may be a backup, in which case the core would
      // never see the exception.
      setImmediate(() => this.#handle({ type: 'store-failed', info }))
      throw new Error(info, { cause: error })
    }
  }

  /** The secret by which other servers knew this one in the last run. */
  get secret(): string | undefined {
    return fact(this.tables, 'secret', String)
  }

  /**
   * Claims the folder for this server, and records a new start.
   * @param handle receives the inputs `stored` and `store-failed`
   * @param retentionMs how long the log keeps entries. A short retention hastens their erasure too.
   * @returns the number of starts, including this one
   * @throws CannotStart if the folder belongs to another server
   */
  begin({ name, secret }: Address, handle: (input: ServerInput) => void, retentionMs = Infinity): number {
    refuseOtherOwner(this.folder.path, this.#owner, name)
    this.#handle = handle
    try {
      const starts = (fact(this.tables, 'starts', count) ?? 0) + 1
      if (starts === 1) makeJournal(this.folder.path)
      const journal = (this.#journal = new Journal(this.folder.path, this.#journalled, { sync: this.sync }))
      this.#eraser = this.#startEraser(journal, Math.min(maxEraseDelayMs, Math.max(1_000, retentionMs)))
      this.#keeper = new ChangeKeeper(journal, this.#writer, this.#eraser, () => this.#write())
      this.tables.root.transactionSync(() => {
        const { facts, digests } = this.tables
        if (fact(this.tables, 'format', count) === undefined)
          digests.put(facts, 'format', encodeRecord(firstFormat))
        digests.put(facts, 'server', encodeRecord(name))
        digests.put(facts, 'secret', encodeRecord(secret))
        digests.put(facts, 'starts', encodeRecord(starts))
        digests.put(facts, 'journal', encodeRecord(journal.skip()))
        digests.store()
      })
      journal.seal()
      this.folder.hasBegun()
      return starts
    } catch (error) {
      throw cannotUse(this.folder.path, error)
    }
  }

  #startEraser(journal: Journal, delayMs: number): Eraser {
    const eraser = new Eraser({
      folder: this.folder.path,
      sync: this.sync,
      delayMs,
      journal,
      endOldReads: () => {
        this.tables.root.resetReadTxn()
        return this.#log.prefetched()
      },
      onDue: () => this.#write(),
    })
    eraser.schedule()
    return eraser
  }

  /** The start-up error for stored state that the core has rejected as invalid. */
  invalidStateError(error: unknown): CannotStart {
    return cannotUse(this.folder.path, new DamagedData((error as Error).message))
  }

  store(change: StoreChange): void {
    if (this.#isBroken) return
    this.#waiting.push(change)
    this.#write()
  }

  /** Stores the contacts for the next start. Only the last list counts. */
  remember(contacts: readonly Address[]): void {
    this.#contacts = contacts
    this.#write()
  }

  /** Completes all pending writes, unless the disk has failed, and closes the store. */
  async close(): Promise<void> {
    this.#eraser?.stop()
    while (this.#writing !== undefined) await this.#writing
    try {
      // Skip the final checkpoint on a failed disk.
      if (this.#isBroken) await this.#keeper?.stop()
      else await this.#keeper?.finish()
    } catch {
      // The journal still has the changes, and the next start reports the disk's error.
    }
    await this.#release()
  }

  /** Closes the store as if the process had been killed: queued changes are dropped. */
  async abandon(): Promise<void> {
    this.#eraser?.stop()
    this.#waiting = []
    this.#contacts = undefined
    this.#handle = () => undefined
    while (this.#writing !== undefined) await this.#writing
    await this.#keeper?.stop()
    await this.#release()
  }

  async #release(): Promise<void> {
    this.#journal?.close()
    await this.tables.root.close()
    this.folder.close()
  }

  #write(): void {
    const keeper = this.#keeper
    while (keeper !== undefined && this.#writing === undefined && !this.#isBroken) {
      try {
        keeper.erase()
        if (this.#waiting.length === 0 && this.#contacts === undefined) return
        const changes = this.#waiting.splice(0, groupLength(this.#waiting))
        const contacts = this.#contacts
        this.#contacts = undefined
        const writing = keeper.keep({ changes, contacts })
        if (writing === undefined) this.#written(changes)
        else
          this.#writing = writing.then(
            () => {
              this.#writing = undefined
              this.#written(changes)
              this.#write()
            },
            (error: unknown) => {
              this.#fail(error)
            },
          )
      } catch (error) {
        this.#fail(error)
      }
    }
  }

  #written(changes: readonly StoreChange[]): void {
    const last = changes.at(-1)
    if (last !== undefined) this.#handle({ type: 'stored', number: last.number })
  }

  #fail(error: unknown): void {
    // Earlier writes remain valid, but any later one would leave a gap.
    this.#isBroken = true
    this.#waiting = []
    this.#writing = undefined
    const why = whyNotWritten(this.folder, error)
    this.#handle({ type: 'store-failed', info: `cannot write to ${this.folder.path}: ${why}` })
  }
}

function refuseOtherOwner(path: string, owner: string | undefined, name: string): void {
  if (owner !== undefined && owner !== name)
    throw new CannotStart(
      'data',
      `${path} belongs to the server ${owner}, not to ${name}: give --data another folder, or start it as --name ${owner}`,
    )
}

/** Replays the journal. @returns whether it had changes that the tables lacked */
async function replayJournal(
  folder: DataFolder,
  tables: Tables,
  { shape }: FolderContents,
): Promise<boolean> {
  const { groups, number } = readJournal(folder.path, fact(tables, 'journal', count) ?? 0)
  if (groups.length === 0) return false
  try {
    await new ChangeWriter(tables, shape).write(groups, number)
  } catch (error) {
    if (isDamage(error) && whyNoGrowth(folder.path) === undefined) throw error
    throw new CannotStart('data', `cannot write to ${folder.path}: ${whyNotWritten(folder, error)}`)
  }
  return true
}

/** A human-readable reason for a failed write. */
function whyNotWritten(folder: DataFolder, error: unknown): string {
  return describeFault(whyNoGrowth(folder.path) ?? error)
}

/** How many changes go into one transaction: at least one. */
function groupLength(changes: readonly StoreChange[]): number {
  let bytes = 0
  let length = 0
  while (length < changes.length && bytes < groupBytes) {
    const { append, queued } = changes[length++]!
    bytes += bytesOf(append?.runs ?? []) + bytesOf(queued ?? [])
  }
  return length
}
