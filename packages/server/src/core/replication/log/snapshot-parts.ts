/**
 * A snapshot on its way to one child, in parts: the tables under the log as they were when it was begun. Rows are never
 * changed, only replaced by others, so a list of them stays what it was whatever happens to the tables meanwhile.
 */
import { splitRows, type ServerMessageOf, type SnapshotRows } from '@jwp/protocol'

/** All of it, as if it fitted one message. */
export type Snapshot = Omit<ServerMessageOf<'SNAPSHOT'>, 'type' | 'parts'>

export class SnapshotParts {
  readonly whole: Snapshot
  readonly #rows: Iterator<SnapshotRows, SnapshotRows>
  #parts = 0
  #isDone = false

  constructor(whole: Snapshot, rowsPerPart: number) {
    this.whole = whole
    this.#rows = splitRows(whole, rowsPerPart)
  }

  /** The last part was taken. */
  get isDone(): boolean {
    return this.#isDone
  }

  /** What is to be sent now: as many rows as a part may have. With the last of them it is the SNAPSHOT itself. */
  next(): ServerMessageOf<'SNAPSHOT' | 'SNAPSHOT_PART'> {
    const { done, value: rows } = this.#rows.next()
    const { index, lineage, lastTimestamp, level } = this.whole
    this.#isDone = done === true
    if (!this.#isDone) return { type: 'SNAPSHOT_PART', index, part: this.#parts++, ...rows }
    return { type: 'SNAPSHOT', index, lineage, lastTimestamp, level, parts: this.#parts, ...rows }
  }
}
