/**
 * Makes changes last: at once in the journal, and later, thousands together, in the tables. So what comes and goes
 * meanwhile, as most of the queue does, never gets into the tables.
 */
import type { StoreChange } from '@jwp/server/core'
import type { ChangeGroup } from './change-bytes.js'
import type { ChangeWriter } from './change-writer.js'
import type { Eraser } from './eraser.js'
import type { Journal } from './journal.js'

/** Of changes that only the journal has: each takes up to a kilobyte of memory beside its entries. */
const maxChanges = 8_192

/** A change with more rows of tables is written into them by itself: its bytes would be made at a stretch. */
const maxRows = 4_096

export class ChangeKeeper {
  /** What the current file of the journal holds. */
  #gathered: ChangeGroup[] = []
  #count = 0
  /** What the other file holds is on its way into the tables. */
  #writing: Promise<void> | undefined
  #failure: Error | undefined

  /** @param onIdle a checkpoint has ended */
  constructor(
    private readonly journal: Journal,
    private readonly writer: ChangeWriter,
    private readonly eraser: Pick<Eraser, 'isDue' | 'schedule' | 'step'>,
    private readonly onIdle: () => void,
  ) {}

  /**
   * One call at a time.
   * @returns undefined when these changes count as written already, else resolves when they do
   * @throws Error of the system or of LMDB, or rejects with it: none of them is written, and nothing more can be
   */
  keep(group: ChangeGroup): Promise<void> | undefined {
    if (this.#failure !== undefined) throw this.#failure
    const isForTables = (change: StoreChange): boolean =>
      hasManyRows(change) || this.writer.bringsNewFormat(change)
    if (group.changes.some(isForTables)) return this.#keepInTables(group)
    if (this.journal.isFull || this.#count >= maxChanges) {
      // The other file is free only then. Until then whoever publishes waits, as for any slow disk.
      if (this.#writing !== undefined) return this.#settle().then(() => this.keep(group))
      this.#toTables()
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
    this.#toTables()
    await this.#settle()
    this.journal.seal()
  }

  /**
   * Begins the checkpoint that the eraser waits for, if it can. Not during `keep`.
   * @throws as `keep`
   */
  erase(): void {
    if (!this.eraser.isDue || this.#writing !== undefined) return
    if (this.#failure !== undefined) throw this.#failure
    this.#toTables()
  }

  /** Brings everything into the tables, so that the next start finds it there. */
  async finish(): Promise<void> {
    await this.#settle()
    if (this.#gathered.length > 0) this.#toTables()
    await this.#settle()
  }

  /** Waits for what is under way; the rest stays in the journal. */
  async stop(): Promise<void> {
    await this.#writing
  }

  #add(group: ChangeGroup): void {
    this.#gathered.push(group)
    this.#count += group.changes.length
    if (group.changes.some(({ drop, restart }) => (drop ?? restart) !== undefined)) this.eraser.schedule()
  }

  #toTables(): void {
    const groups = this.#gathered
    this.#gathered = []
    this.#count = 0
    this.journal.turn()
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
    if (groups.length > 0) await this.writer.write(groups, this.journal.number)
    if (isDue) await this.eraser.step()
  }

  async #settle(): Promise<void> {
    await this.#writing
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
