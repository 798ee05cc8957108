/** Writes changes to the LMDB tables, one transaction per checkpoint. It tracks the tables' layout in memory. */
import { levelNeededBy } from '@jwp/protocol'
import type { BaseAdvance, StoreChange, StoredBase, StoredTable } from '@jwp/server/core'
import { nodePlatform } from '../../common/platform.js'
import type { ChangeGroup } from '../journal/change-bytes.js'
import { CheckpointPace } from '../checkpoint-pace.js'
import type { LogBlocks } from './log-blocks.js'
import type { OtherBlocks } from './other-blocks.js'
import type { ProjectionStore } from './projection-store.js'
import type { QueueBlocks } from './queue-blocks.js'
import { reasonOf } from '../lmdb/environment.js'
import { encodeRecord } from '../records/record.js'
import { formatAt, type FactName, type Tables } from './tables.js'

/** Rows written between yields to the event loop. Encoding them takes a millisecond or two, during which messages wait. */
const rowsAtOnce = 256
/** A large row counts as one more row for every so many bytes. */
const rowBytes = 1_024
/** Changes written between yields. Most have a few entries, and take a few microseconds each. */
const changesAtOnce = 64

/** The layout of the folder's contents, which the writer needs in order to change them. */
export interface StoredShape {
  readonly log: LogBlocks
  readonly queue: QueueBlocks
  readonly others: OtherBlocks
  readonly format: number
  readonly projections: readonly ProjectionStore[]
}

export class ChangeWriter {
  /** The metadata values (`facts` table) changed in this transaction. Only the last value of each is written. */
  readonly #facts = new Map<FactName, unknown>()
  /** The folder's format version, which a release must support to read its contents. */
  #format: number

  constructor(
    private readonly tables: Tables,
    private readonly shape: StoredShape,
  ) {
    this.#format = shape.format
  }

  /**
   * Whether this change needs a newer format. It must then bypass the journal, where an older release would try to read
   * it under the old format.
   */
  bringsNewFormat(change: StoreChange): boolean {
    return formatOf(change) > this.#format
  }

  /**
   * Writes all changes atomically, in one transaction.
   * @param number the number of the last journal write that they cover
   */
  async write(groups: readonly ChangeGroup[], number: number, pace = new CheckpointPace()): Promise<void> {
    // Use an lmdb child transaction, which can stay open while the event loop runs, and is rolled back if it fails
    // midway. An lmdb batch would block the event loop, and there may be a million rows.
    try {
      await this.tables.root.childTransaction(async () => {
        for (const _ of this.#writeInSteps(groups, number)) await pace.pause()
      })
    } catch (error) {
      throw await reasonOf(error)
    }
    this.shape.log.committed(groups.findLast(({ changes }) => changes.length > 0)?.changes.at(-1)?.number)
  }

  /** Writes the changes as it is iterated. Yields after a drop, `changesAtOnce` changes or `rowsAtOnce` rows. */
  *#writeInSteps(groups: readonly ChangeGroup[], number: number): Generator<void> {
    const { log, queue } = this.shape
    const before = log.end
    let written = 0
    for (const { changes, contacts } of groups) {
      for (const change of changes) {
        yield* this.#apply(change)
        if (++written % changesAtOnce === 0 || change.drop !== undefined) yield
      }
      if (contacts !== undefined) this.#facts.set('contacts', contacts)
    }
    log.write()
    log.blankDropped()
    queue.write()
    if (log.end !== before) this.#facts.set('end', log.end)
    this.#facts.set('journal', number)
    for (const [name, value] of this.#facts)
      if (value === null) this.tables.digests.remove(this.tables.facts, name)
      else this.tables.digests.put(this.tables.facts, name, encodeRecord(value))
    this.#facts.clear()
    this.tables.digests.store()
  }

  *#apply(change: StoreChange): Generator<void> {
    const { log, queue } = this.shape
    const { restart, cutTo, append, drop, commit, highestEpochNumber, cursors } = change
    if (this.bringsNewFormat(change)) this.#facts.set('format', (this.#format = formatOf(change)))
    if (restart !== undefined) yield* this.#restart(restart)
    if (cutTo !== undefined) log.truncateTo(cutTo)
    if (append !== undefined) log.append(append.from, append.runs)
    if (drop !== undefined) yield* this.#drop(drop)
    if (commit !== undefined) this.#facts.set('commit', commit)
    if (highestEpochNumber !== undefined) this.#facts.set('epoch', highestEpochNumber)
    if (change.strict !== undefined) this.#facts.set('strict', change.strict)
    if (change.queued !== undefined || change.unqueued !== undefined)
      queue.change(change.queued ?? [], change.unqueued ?? [])
    for (const [publisher, index] of cursors ?? []) {
      if (index === 0) this.tables.digests.remove(this.tables.cursors, publisher)
      else this.tables.digests.put(this.tables.cursors, publisher, index)
    }
  }

  *#restart(base: StoredBase): Generator<void> {
    this.tables.digests.clear(this.tables.marks)
    for (const store of this.shape.projections)
      yield* inSteps(store.clear(), (key) => store.write(key, undefined))
    this.shape.others.restart()
    this.shape.log.restart(base.index)
    yield* this.#base(base, (table) => table.toRecords(base))
  }

  *#drop(drop: NonNullable<StoreChange['drop']>): Generator<void> {
    this.shape.log.dropTo(drop.index)
    yield* this.#base(drop, (table) => table.writes(drop))
  }

  *#base(
    { index, lineage, lastTimestamp, marks, others, level }: StoredBase | BaseAdvance,
    writesTo: (table: StoredTable) => ReturnType<StoredTable['writes']>,
  ): Generator<void> {
    this.#facts.set('base', { index, lineage, lastTimestamp })
    if (level !== undefined) this.#facts.set('level', level)
    this.shape.others.append(index, others)
    yield* inSteps(marks, ([publisher, n]) => {
      if (n === 0) this.tables.digests.remove(this.tables.marks, publisher)
      else this.tables.digests.put(this.tables.marks, publisher, n)
      return 0
    })
    for (const store of this.shape.projections)
      yield* inSteps(writesTo(store.table), ([key, value]) => store.write(key, value))
  }
}

function formatOf({ restart, append, queued, strict }: StoreChange): number {
  const inEntries = levelNeededBy([...(append?.runs ?? []), ...(queued ?? [])], nodePlatform)
  return formatAt(Math.max(restart?.level ?? 1, inEntries, levelOf(strict)))
}

/** Older releases must refuse the folder of a strict cluster that they would run in another mode. */
function levelOf(strict: StoreChange['strict']): number {
  if (strict === undefined || strict === null) return 1
  return strict.home !== undefined && strict.version > 0 ? 8 : 5
}

/** @param write returns the number of bytes written */
function* inSteps<Row>(rows: Iterable<Row>, write: (row: Row) => number): Generator<void> {
  let written = 0
  for (const row of rows) {
    written += 1 + Math.floor(write(row) / rowBytes)
    if (written < rowsAtOnce) continue
    written = 0
    yield
  }
}
