/**
 * A simulated disk, which outlives its server's process. Changes are written in order, each atomically and with a
 * delay. At a crash, some of the pending changes may reach the disk without their completion being reported. The rest
 * are lost, and none is written in part, as in LMDB.
 */
import type { LogEntry, LogIndex } from '@jwp/protocol'
import { entriesIn, logRuns, Random, RunTable } from '@jwp/protocol'
import {
  applyChange,
  MemoryLogStore,
  nothingStored,
  type ServerOptions,
  type StoreChange,
  type StoredBase,
  type StoredState,
} from '@jwp/server/core'
import type { FileWrite } from '@jwp/server/core/internal'
import type { EventQueue } from '../event-queue.js'
import { HistoryDisk } from './history-disk.js'

/** The minimum and maximum duration of a write, in milliseconds. */
export type DiskPace = readonly [number, number]

/** The log cache is tiny, so that every simulation run has to read from the store. */
const logCache = { tailBytes: 1_024, coldBytes: 8_192 }
/**
 * Changes move from the journal to the log store in batches of this size, like the checkpoints of a real data folder.
 */
const changesPerCheckpoint = 3

export interface DiskEvents {
  stored(number: number): void
  historyStored?(): void
  failed(info: string): void
}

export class Disk {
  readonly history = new HistoryDisk()
  #pendingHistory: FileWrite | undefined
  #historyWrites = 0
  readonly #queue: EventQueue
  readonly #random: Random
  readonly #pace: DiskPace
  readonly #content = new Content()
  #pendingChanges: StoreChange[] = []
  /** Each server process gets its own log store, so that checkers can read the log of one that has ended. */
  #log = new MemoryLogStore()
  #journal: StoreChange[] = []
  #events: DiskEvents | undefined
  #lastDoneMs = 0
  /** Incremented when the process ends, so that its pending writes report nothing. */
  #generation = 0
  #isFull = false
  /** While the disk hangs: the writes that would have completed, in order. */
  #blocked: (() => void)[] | undefined
  #hungSinceMs = 0

  constructor(queue: EventQueue, random: Random, pace: DiskPace) {
    this.#queue = queue
    this.#random = random
    this.#pace = pace
  }

  /** Whether the disk has run full, and has lost all writes since. */
  get isFull(): boolean {
    return this.#isFull
  }

  get isHung(): boolean {
    return this.#blocked !== undefined
  }

  /** When the current hang began, if there is one. */
  get hungSinceMs(): number | undefined {
    return this.isHung ? this.#hungSinceMs : undefined
  }

  /** No write completes until `resume`, or until the process ends. */
  hang(): void {
    if (!this.isHung) this.#hungSinceMs = this.#queue.nowMs
    this.#blocked ??= []
  }

  resume(): void {
    const blocked = this.#blocked ?? []
    this.#blocked = undefined
    for (const complete of blocked) complete()
  }

  #completeAt(atMs: number, complete: () => void): void {
    this.#queue.at(atMs, () => (this.#blocked === undefined ? complete() : void this.#blocked.push(complete)))
  }

  /** Initialises the disk from a backup. */
  restore({ base, runs, commit, highestEpochNumber }: StoredState): void {
    const append = { from: base.index + 1, runs }
    this.#content.apply({
      number: 0,
      restart: base,
      append,
      commit,
      highestEpochNumber,
    })
  }

  /**
   * Opens the disk for a new process, which also frees space on a full disk.
   * @returns the state that the last process has left, if any
   */
  open(events: DiskEvents): StoredState | undefined {
    this.#events = events
    this.#isFull = false
    return this.#content.read()
  }

  /** Opens the disk for a core that reads its log from the store. */
  openForCore(events: DiskEvents): NonNullable<ServerOptions['disk']> {
    const state = this.open(events)
    this.#log = new MemoryLogStore(state?.base.index, state?.runs)
    this.#journal = []
    return {
      log: this.#log,
      logCache,
      historyFiles: this.history,
      ...(state && { restored: { ...state, runs: [] } }),
    }
  }

  write(change: StoreChange): void {
    const life = this.#generation
    if (!this.#isFull) this.#pendingChanges.push(change)
    this.#lastDoneMs = Math.max(this.#lastDoneMs, this.#queue.nowMs + this.#random.between(...this.#pace))
    this.#completeAt(this.#lastDoneMs, () => {
      if (life !== this.#generation) return
      if (this.#isFull) this.#events?.failed('no space left on the disk')
      else this.#done()
    })
  }

  /**
   * History writes are independent of the journal, and alternate between being faster and slower than any journal
   * write.
   */
  writeHistory(write: FileWrite): void {
    if (this.#pendingHistory !== undefined) throw new Error('two writes of the history at once')
    const life = this.#generation
    if (!this.#isFull) this.#pendingHistory = write
    const takesMs = this.#historyWrites++ % 2 === 0 ? this.#pace[0] : 2 * this.#pace[1]
    this.#completeAt(this.#queue.nowMs + takesMs, () => {
      if (life !== this.#generation) return
      if (this.#isFull) return this.#events?.failed('no space left on the disk')
      this.#pendingHistory = undefined
      this.history.write(write)
      this.#events?.historyStored?.()
    })
  }

  /** Makes all further writes fail, including those in progress. */
  fill(): void {
    this.#isFull = true
    this.#pendingHistory = undefined
    this.#pendingChanges = []
  }

  /** Ends the process's use of the disk. With `inOrder`, a graceful shutdown, all pending writes complete. */
  close({ inOrder }: { readonly inOrder: boolean }): void {
    this.#generation++
    this.#blocked = undefined
    const written = inOrder
      ? this.#pendingChanges.length
      : this.#random.below(this.#pendingChanges.length + 1)
    for (const change of this.#pendingChanges.slice(0, written)) this.#content.apply(change)
    this.#pendingChanges = []
    if (this.#pendingHistory !== undefined && inOrder) this.history.write(this.#pendingHistory)
    else if (this.#pendingHistory !== undefined)
      this.history.tear(this.#pendingHistory, new Random(this.#random.below(2 ** 31)))
    this.#pendingHistory = undefined
    this.#events = undefined
  }

  #done(): void {
    const change = this.#pendingChanges.shift()
    if (change === undefined) return
    this.#content.apply(change)
    if (this.#journal.push(change) >= changesPerCheckpoint)
      for (const each of this.#journal.splice(0)) this.#log.apply(each)
    this.#events?.stored(change.number)
  }
}

/** The persisted state, kept in maps so that the cost of a change is proportional to its size. */
class Content {
  #isUsed = false
  #base: StoredBase = nothingStored.base
  readonly #entries = new Map<LogIndex, LogEntry>()
  #end: LogIndex = 0
  #commit: LogIndex = 0
  #highestEpochNumber = 0
  #strict: StoredState['strict']
  readonly #queue = new RunTable()
  readonly #cursors = new Map<StoredState['cursors'][number][0], LogIndex>()

  read(): StoredState | undefined {
    if (!this.#isUsed) return undefined
    const entries: LogEntry[] = []
    for (let index = this.#base.index + 1; index <= this.#end; index++) {
      const entry = this.#entries.get(index)
      if (entry === undefined) throw new Error(`the disk holds no entry ${index} of ${this.#end}`)
      entries.push(entry)
    }
    return {
      base: this.#base,
      runs: logRuns(entries),
      commit: this.#commit,
      highestEpochNumber: this.#highestEpochNumber,
      ...(this.#strict && { strict: this.#strict }),
      queue: this.#queue.all(),
      cursors: [...this.#cursors],
    }
  }

  apply(change: StoreChange): void {
    this.#isUsed = true
    this.#applyToLog(change)
    this.#commit = change.commit ?? this.#commit
    if (change.strict !== undefined) this.#strict = change.strict ?? undefined
    this.#highestEpochNumber = change.highestEpochNumber ?? this.#highestEpochNumber
    for (const range of change.unqueued ?? []) this.#queue.take(...range)
    for (const run of change.queued ?? []) this.#queue.add(run)
    for (const [publisher, index] of change.cursors ?? []) {
      if (index === 0) this.#cursors.delete(publisher)
      else this.#cursors.set(publisher, index)
    }
  }

  #applyToLog({ number, restart, cutTo, append, drop }: StoreChange): void {
    if (restart !== undefined) {
      this.#entries.clear()
      this.#end = restart.index
    }
    for (; cutTo !== undefined && this.#end > cutTo; this.#end--) this.#entries.delete(this.#end)
    if (append !== undefined) {
      const entries = entriesIn(append.runs)
      entries.forEach((entry, k) => this.#entries.set(append.from + k, entry))
      this.#end = append.from + entries.length - 1
    }
    if (restart === undefined && drop === undefined) return
    const before = this.#base.index
    const tables = { number, ...(restart && { restart }), ...(drop && { drop }) }
    this.#base = applyChange({ ...nothingStored, base: this.#base }, tables).base
    this.#end = Math.max(this.#end, this.#base.index)
    for (let index = before + 1; index <= this.#base.index; index++) this.#entries.delete(index)
  }
}
