/**
 * The undo log of the presence table. Used for truncation, for snapshots at an earlier index, and to notify clients at
 * the index of each change.
 */
import type { HomeRow, LogIndex, PresenceRow, PresenceTable, PublisherId } from '@jwp/protocol'

export interface PresenceChange {
  readonly username: string
  readonly online: boolean
}

/** The rows as they were before one entry. Undefined: absent. */
export interface PresenceStep {
  readonly index: LogIndex
  readonly users: (readonly [string, PresenceRow | undefined])[]
  readonly homes: (readonly [PublisherId, HomeRow | undefined])[]
  readonly changes: PresenceChange[]
}

/** Undefined: the row is absent. */
export interface PresenceRows {
  readonly users: ReadonlyMap<string, PresenceRow | undefined>
  readonly homes: ReadonlyMap<PublisherId, HomeRow | undefined>
}

export class PresenceSteps {
  /** In log order. */
  #steps: PresenceStep[] = []

  get count(): number {
    return this.#steps.length
  }

  clear(): void {
    this.#steps = []
  }

  add(step: PresenceStep): void {
    if (step.users.length > 0 || step.homes.length > 0) this.#steps.push(step)
  }

  /** Removes and returns the steps after `end`, newest first. */
  truncateTo(end: LogIndex): PresenceStep[] {
    return this.#steps.splice(this.#firstAfter(end)).reverse()
  }

  /** Discards steps up to `index`, which will not be truncated or read again. */
  settle(index: LogIndex): void {
    const settled = this.#firstAfter(index)
    if (settled > 0) this.#steps.splice(0, settled)
  }

  changesAt(index: LogIndex): readonly PresenceChange[] {
    const step = this.#steps[this.#firstAfter(index - 1)]
    return step?.index === index ? step.changes : []
  }

  /** The rows changed after `index`, as of `index`. */
  before(index: LogIndex): PresenceRows {
    const users = new Map<string, PresenceRow | undefined>()
    const homes = new Map<PublisherId, HomeRow | undefined>()
    for (let i = this.#steps.length - 1; i >= 0 && this.#steps[i]!.index > index; i--) {
      const step = this.#steps[i]!
      for (let k = step.users.length - 1; k >= 0; k--) users.set(...step.users[k]!)
      for (let k = step.homes.length - 1; k >= 0; k--) homes.set(...step.homes[k]!)
    }
    return { users, homes }
  }

  /** Keys of the rows changed up to `index`. */
  touchedUpTo(index: LogIndex): { users: Set<string>; homes: Set<PublisherId> } {
    const users = new Set<string>()
    const homes = new Set<PublisherId>()
    for (const step of this.#steps) {
      if (step.index > index) break
      for (const [username] of step.users) users.add(username)
      for (const [home] of step.homes) homes.add(home)
    }
    return { users, homes }
  }

  #firstAfter(index: LogIndex): number {
    let low = 0
    let high = this.#steps.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#steps[middle]!.index <= index) low = middle + 1
      else high = middle
    }
    return low
  }
}

/** The table with `rows` replacing or deleting its own. */
export function overlaid(
  users: ReadonlyMap<string, PresenceRow>,
  homes: ReadonlyMap<PublisherId, HomeRow>,
  rows: PresenceRows,
): PresenceTable {
  return { users: withOthers(users, rows.users), homes: withOthers(homes, rows.homes) }
}

/** Copies only once, since the table may have hundreds of thousands of rows. */
function withOthers<Key, Row>(
  rows: ReadonlyMap<Key, Row>,
  others: ReadonlyMap<Key, Row | undefined>,
): (readonly [Key, Row])[] {
  const list: (readonly [Key, Row])[] = []
  for (const pair of rows) if (!others.has(pair[0])) list.push(pair)
  for (const [key, row] of others) if (row !== undefined) list.push([key, row])
  return list
}
