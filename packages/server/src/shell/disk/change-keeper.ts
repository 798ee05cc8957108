/**
 * Makes state changes durable: appends them to the write-ahead journal at once, and later checkpoints thousands
 * together into the LMDB tables. Short-lived state, such as most entries that are queued for the root, therefore never
 * reaches the tables.
 */
import type { StoreChange } from '@jwp/server/core'
import type { ChangeGroup } from './journal/change-bytes.js'
import type { ChangeWriter } from './tables/change-writer.js'
import { CheckpointPace } from './checkpoint-pace.js'
import type { Eraser } from './erasure/eraser.js'
import type { Journal } from './journal/journal.js'

/** Limits the changes between checkpoints. Each takes up to a kilobyte of memory besides its entries. */
const maxChanges = 8_192

/**
 * A change with more rows than this goes straight to the tables, since encoding it for the journal would block the
 * event loop.
 */
const maxRows = 4_096

export class ChangeKeeper {
  /** The changes in the current journal file. */
  #gathered: ChangeGroup[] = []
  #count = 0
  /** The checkpoint in progress, which writes the other journal file's changes to the tables. */
  #writing: Promise<void> | undefined
  #failure: Error | undefined
  readonly #pace = new CheckpointPace()

  /** @param onIdle called when a checkpoint has ended and erasing dropped entries needs another one */
  constructor(
    private readonly journal: Journal,
    private readonly writer: ChangeWriter,
    private readonly eraser: Pick<Eraser, 'isDue' | 'schedule' | 'step'>,
    private readonly onIdle: () => void,
  ) {}

  /**
   * Stores a group of changes. Calls must not overlap.
   * @returns undefined if the changes are already written, or else a promise that resolves when they are
   * @throws a system or LMDB error, or rejects with one. None of the changes is written then, and no later ones can be.
   */
  keep(group: ChangeGroup): Promise<void> | undefined {
    if (this.#failure !== undefined) throw this.#failure
    const isForTables = (change: StoreChange): boolean =>
      hasManyRows(change) || this.writer.bringsNewFormat(change)
    if (group.changes.some(isForTables)) return this.#keepInTables(group)
    if (this.journal.isFull || this.#count >= maxChanges) {
      // The journal must switch to its second file, which cannot be reused until its checkpoint has finished. Meanwhile
      // publishers wait, as they would for a slow disk.
      if (this.#writing !== undefined) return this.#settle().then(() => this.keep(group))
      this.#startCheckpoint()
    }
    const written = this.journal.write(group)
    if (written !== undefined) return written.then(() => this.#add(group))
    this.#add(group)
    return undefined
  }

  async #keepInTables(group: ChangeGroup): Promise<void> {
    await this.#settle()
    this.#add(group)
    this.journal.skip()
    this.#startCheckpoint()
    await this.#settle()
    this.journal.seal()
  }

  /**
   * Starts a checkpoint if erasing dropped entries needs one and none is running. Must not be called during `keep`.
   * @throws as `keep`
   */
  erase(): void {
    if (!this.eraser.isDue || this.#writing !== undefined) return
    if (this.#failure !== undefined) throw this.#failure
    this.#startCheckpoint()
  }

  /** Checkpoints all changes, so that the next start need not replay the journal. */
  async finish(): Promise<void> {
    await this.#settle()
    if (this.#gathered.length > 0) this.#startCheckpoint()
    await this.#settle()
  }

  /** Waits for the checkpoint in progress. Later changes stay in the journal. */
  async stop(): Promise<void> {
    await this.#writing
  }

  #add(group: ChangeGroup): void {
    this.#gathered.push(group)
    this.#count += group.changes.length
    if (group.changes.some(({ drop, restart }) => (drop ?? restart) !== undefined)) this.eraser.schedule()
  }

  #startCheckpoint(): void {
    const groups = this.#gathered
    this.#gathered = []
    this.#count = 0
    this.journal.switchFile()
    this.#writing = this.#checkpoint(groups)
      .catch((error: unknown) => {
        this.#failure = error as Error
      })
      .then(() => {
        this.#writing = undefined
        if (this.eraser.isDue) setImmediate(this.onIdle)
      })
  }

  async #checkpoint(groups: readonly ChangeGroup[]): Promise<void> {
    const { isDue } = this.eraser
    if (groups.length > 0) await this.writer.write(groups, this.journal.number, this.#pace)
    if (isDue) await this.eraser.step(this.#pace)
  }

  async #settle(): Promise<void> {
    this.#pace.isUrgent = true
    await this.#writing
    this.#pace.isUrgent = false
    if (this.#failure !== undefined) throw this.#failure
  }
}

function hasManyRows({ restart, drop }: StoreChange): boolean {
  if (restart !== undefined) return true
  if (drop === undefined) return false
  const { marks, users, presence, accounts = [] } = drop
  const rows = marks.length + users.length + presence.users.length + presence.homes.length + accounts.length
  return rows > maxRows
}
