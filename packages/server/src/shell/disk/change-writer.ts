/**
 * Turns changes into writes of one transaction. Nothing is read back: the writer remembers what it needs to know of
 * the disk.
 */
import { setImmediate } from 'node:timers/promises'
import { accountKeyOf, levelNeededBy } from '@jwp/protocol'
import type { BaseAdvance, StoreChange, StoredBase } from '@jwp/server/core'
import { nodePlatform } from '../platform.js'
import type { ChangeGroup } from './change-bytes.js'
import type { LogBlocks } from './log-blocks.js'
import type { OtherBlocks } from './other-blocks.js'
import type { QueueBlocks } from './queue-blocks.js'
import { encodeRecord } from './record.js'
import { formatAt, homeKey, userKey, type FactName, type Tables } from './tables.js'

/** Rows that are written at a stretch: encoding them takes some 10 ms, and links and timers wait meanwhile. */
const rowsAtOnce = 4_096
/** Changes at a stretch: most are of a few entries, and take some microseconds each. */
const changesAtOnce = 64

/** What the folder holds, as far as writing to it needs to know. */
export interface StoredShape {
  readonly log: LogBlocks
  readonly queue: QueueBlocks
  readonly others: OtherBlocks
  readonly format: number
  /** Where each name is in the table of users: it belongs to the first registration. In the order of the table. */
  readonly users: Map<string, number>
  /** The place of the last user that was ever written. */
  lastUser: number
}

export class ChangeWriter {
  readonly #tables: Tables
  readonly #shape: StoredShape
  /** Of this transaction: only the last value of each is written. */
  readonly #facts = new Map<FactName, unknown>()
  /** Software that does not read this format cannot read what the folder holds. */
  #format: number

  constructor(tables: Tables, shape: StoredShape) {
    this.#tables = tables
    this.#shape = shape
    this.#format = shape.format
  }

  /** It must not stand in the journal: software that cannot read it would find it there, under the old format. */
  bringsNewFormat(change: StoreChange): boolean {
    return formatOf(change) > this.#format
  }

  /**
   * Writes all changes in one transaction: all or nothing. Resolves when they count as written; rejects when none of
   * them is.
   * @param number of the write to the journal that they end with
   */
  async write(groups: readonly ChangeGroup[], number: number): Promise<void> {
    // A batch is made at a stretch. This one may be of a million rows: it stays open while other work gets its turns.
    // As a child it is undone if it fails in the middle.
    try {
      await this.#tables.root.childTransaction(async () => {
        for (const _ of this.#stretches(groups, number)) await setImmediate()
      })
    } catch (error) {
      throw await reasonOf(error)
    }
  }

  /** Writes as it is run through, with a stop after every so many changes and rows. */
  *#stretches(groups: readonly ChangeGroup[], number: number): Generator<void> {
    const { log, queue } = this.#shape
    const before = log.end
    let written = 0
    for (const { changes, contacts } of groups) {
      for (const change of changes) {
        yield* this.#apply(change)
        if (++written % changesAtOnce === 0) yield
      }
      if (contacts !== undefined) this.#facts.set('contacts', contacts)
    }
    log.write()
    queue.write()
    if (log.end !== before) this.#facts.set('end', log.end)
    this.#facts.set('journal', number)
    for (const [name, value] of this.#facts) void this.#tables.facts.put(name, encodeRecord(value))
    this.#facts.clear()
  }

  *#apply(change: StoreChange): Generator<void> {
    const { log, queue } = this.#shape
    const { restart, cutTo, append, drop, commit, highestEpochNumber, cursors } = change
    if (this.bringsNewFormat(change)) this.#facts.set('format', (this.#format = formatOf(change)))
    if (restart !== undefined) yield* this.#restart(restart)
    if (cutTo !== undefined) log.cutTo(cutTo)
    if (append !== undefined) log.append(append.from, append.runs)
    if (drop !== undefined) yield* this.#drop(drop)
    if (commit !== undefined) this.#facts.set('commit', commit)
    if (highestEpochNumber !== undefined) this.#facts.set('epoch', highestEpochNumber)
    if (change.oldestLevel !== undefined) this.#facts.set('oldest-level', change.oldestLevel)
    if (change.queued !== undefined || change.unqueued !== undefined)
      queue.change(change.queued ?? [], change.unqueued ?? [])
    for (const [publisher, index] of cursors ?? []) {
      if (index === 0) void this.#tables.cursors.remove(publisher)
      else void this.#tables.cursors.put(publisher, index)
    }
  }

  *#restart(base: StoredBase): Generator<void> {
    void this.#tables.marks.clearAsync()
    void this.#tables.users.clearAsync()
    void this.#tables.presence.clearAsync()
    void this.#tables.retained.clearAsync()
    void this.#tables.accounts.clearAsync()
    this.#shape.users.clear()
    this.#shape.lastUser = 0
    this.#shape.others.restart()
    this.#shape.log.restart(base.index)
    yield* this.#base({
      ...base,
      audit: base.audit ?? [],
      retained: base.retained.map((row) => [row.topic, row]),
    })
  }

  *#drop(drop: NonNullable<StoreChange['drop']>): Generator<void> {
    this.#shape.log.dropTo(drop.index)
    yield* this.#base(drop)
  }

  *#base(base: BaseAdvance): Generator<void> {
    const { index, lineage, lastTimestamp, marks, others, presence, access, retained } = base
    const { accounts = [], audit, level } = base
    this.#facts.set('base', { index, lineage, lastTimestamp })
    if (access !== undefined) this.#facts.set('access', access)
    if (audit !== undefined) this.#facts.set('audit', audit)
    if (level !== undefined) this.#facts.set('level', level)
    this.#shape.others.append(index, others)
    yield* inStretches(marks, ([publisher, n]) => {
      if (n === 0) void this.#tables.marks.remove(publisher)
      else void this.#tables.marks.put(publisher, n)
    })
    yield* inStretches(presence.users, ([username, row]) => {
      this.#present(userKey(username), row)
    })
    yield* inStretches(presence.homes, ([home, row]) => {
      this.#present(homeKey(home), row)
    })
    yield* inStretches(retained, ([topic, row]) => {
      if (row === undefined) void this.#tables.retained.remove(topic)
      else void this.#tables.retained.put(topic, encodeRecord(row))
    })
    yield* inStretches(accounts, (row) => {
      void this.#tables.accounts.put(accountKeyOf(row), encodeRecord(row))
    })
    yield* this.#users(base)
  }

  *#users({ freed = [], users }: Pick<BaseAdvance, 'freed' | 'users'>): Generator<void> {
    const shape = this.#shape
    yield* inStretches(freed, (username) => {
      const place = shape.users.get(username)
      if (place === undefined) return
      shape.users.delete(username)
      void this.#tables.users.remove(place)
    })
    yield* inStretches(users, (user) => {
      if (shape.users.has(user.username)) return
      shape.users.set(user.username, ++shape.lastUser)
      void this.#tables.users.put(shape.lastUser, encodeRecord(user))
    })
  }

  #present(key: string, row: unknown): void {
    if (row === undefined) void this.#tables.presence.remove(key)
    else void this.#tables.presence.put(key, encodeRecord(row))
  }
}

function formatOf({ restart, append, queued }: StoreChange): number {
  const inEntries = levelNeededBy([...(append?.runs ?? []), ...(queued ?? [])], nodePlatform)
  return formatAt(Math.max(restart?.level ?? 1, inEntries))
}

function* inStretches<Row>(rows: readonly Row[], write: (row: Row) => void): Generator<void> {
  for (let at = 0; at < rows.length; at++) {
    write(rows[at]!)
    if ((at + 1) % rowsAtOnce === 0) yield
  }
}

/** lmdb rejects with the fact that a commit failed, and prints the cause apart from that. */
async function reasonOf(error: unknown): Promise<unknown> {
  const { commitError } = error as { commitError?: Promise<unknown> }
  if (commitError === undefined) return error
  try {
    await commitError
    return error
  } catch (reason) {
    return reason
  }
}
