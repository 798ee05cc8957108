/** A map whose changes within the retained log can be undone, and read as of an earlier index. Rows are never mutated. */
import type { LogIndex } from '@jwp/protocol'
import { eachInSteps } from '../../base/in-steps.js'
import { finish, type Steps } from '../../base/turn-budget.js'
import { firstWhere } from './first-where.js'

interface Step<Key, Row> {
  readonly index: LogIndex
  readonly key: Key
  readonly row: Row | undefined
  readonly before: Row | undefined
}

export class UndoMap<Key, Row> {
  #rows = new Map<Key, Row>()
  /** The undo log, oldest change first. */
  #steps: Step<Key, Row>[] = []

  /** @param onWrite called after each change of a row, also an undone one, for tables that keep an index */
  constructor(private readonly onWrite?: (key: Key, row: Row | undefined, before: Row | undefined) => void) {}

  get rows(): ReadonlyMap<Key, Row> {
    return this.#rows
  }

  /** Records the effect of the entry at `index`. An undefined row deletes. */
  put(index: LogIndex, key: Key, row: Row | undefined): void {
    const before = this.#rows.get(key)
    this.#steps.push({ index, key, row, before })
    this.#write(key, row, before)
  }

  /** The rows at `index`, or at the start of the retained log if that is later. */
  at(index: LogIndex): (readonly [Key, Row])[] {
    return finish(this.captureAt(index))
  }

  /** As `at`. The call only copies references, and later changes do not affect the steps. */
  captureAt(index: LogIndex): Steps<(readonly [Key, Row])[]> {
    const later = this.#steps.slice(this.#stepsUpTo(index))
    return rowsBefore(later, [...this.#rows.keys()], [...this.#rows.values()])
  }

  /**
   * The rows changed by entries up to `index`, with their values at that index. Changes that `settle` has already made
   * final are omitted.
   */
  changesUpTo(index: LogIndex): Map<Key, Row | undefined> {
    return new Map(this.#steps.slice(0, this.#stepsUpTo(index)).map(({ key, row }) => [key, row]))
  }

  /** The index of the first change after `index`, or Infinity if there is none. */
  firstChangeAfter(index: LogIndex): LogIndex {
    return this.#steps[this.#stepsUpTo(index)]?.index ?? Infinity
  }

  truncateTo(end: LogIndex): void {
    for (const { key, before } of this.#steps.splice(this.#stepsUpTo(end)).reverse()) this.#write(key, before)
  }

  settle(settled: LogIndex): void {
    if ((this.#steps[0]?.index ?? Infinity) <= settled) this.#steps.splice(0, this.#stepsUpTo(settled))
  }

  replace(rows: Iterable<readonly [Key, Row]>): void {
    this.#steps = []
    for (const key of [...this.#rows.keys()]) this.#write(key, undefined)
    for (const [key, row] of rows) this.#write(key, row)
  }

  /** As `replace`, but takes over the map, and does not call `onWrite`. */
  adopt(rows: Map<Key, Row>): void {
    this.#steps = []
    this.#rows = rows
  }

  #write(key: Key, row: Row | undefined, before = this.#rows.get(key)): void {
    if (row === undefined) this.#rows.delete(key)
    else this.#rows.set(key, row)
    this.onWrite?.(key, row, before)
  }

  #stepsUpTo(index: LogIndex): number {
    return firstWhere(this.#steps, (step) => step.index > index)
  }
}

/** The rows with these changes undone. */
export function* rowsBefore<Key, Row>(
  changes: Pick<Step<Key, Row>, 'before' | 'key'>[],
  keys: readonly Key[],
  values: readonly Row[],
): Steps<(readonly [Key, Row])[]> {
  const undone = new Map<Key, Row | undefined>()
  yield* eachInSteps(changes.reverse(), ({ key, before }) => undone.set(key, before))
  const rows: (readonly [Key, Row])[] = []
  yield* eachInSteps(keys, (key, k) => {
    const row = undone.has(key) ? undone.get(key) : values[k]
    undone.delete(key)
    if (row !== undefined) rows.push([key, row])
  })
  yield* eachInSteps(undone, ([key, row]) => row !== undefined && rows.push([key, row]))
  return rows
}
