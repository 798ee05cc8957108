/**
 * Projection of account changes since registration (bans, password changes, deletions). It includes accounts that are
 * not in the directory, since their registration may still arrive.
 */
import {
  accountBodyShape,
  accountKeyOf,
  accountOf,
  accountRowShape,
  changedAccount,
  MalformedMessage,
  maxDeletedPerName,
  missingChanges,
  type AccountBody,
  type AccountKey,
  type AccountRow,
  type LogEntry,
  type LogIndex,
  type Platform,
  type PublisherMark,
  type RegisterBody,
} from '@jwp/protocol'
import type { Restart } from '../../replication/log/log-projection.js'
import type { TableChanges, Tables } from '../../replication/storage/store-change.js'
import {
  keyed,
  unlessEmpty,
  type DroppedEntries,
  type Republish,
  type StoredTable,
  type TableProjection,
} from '../projection.js'
import { registrationIn } from './registration-in.js'

export interface AmendmentsNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
}

interface Step {
  readonly index: LogIndex
  readonly row: AccountRow
  readonly before: AccountRow | undefined
}

export const accountsTable: StoredTable<AccountRow> = {
  name: 'accounts',
  layout: 'map',
  label: 'changes of account',
  check: (value) => accountRowShape(value, 'account'),
  toRecords: ({ accounts = [] }) => keyed(accounts, accountKeyOf),
  fromRecords: (records) => (records.length === 0 ? {} : { accounts: records.map(([, row]) => row) }),
  writes: ({ accounts = [] }) => keyed(accounts, accountKeyOf),
}

export class Amendments implements TableProjection {
  readonly #needs: AmendmentsNeeds
  readonly #rows = new Map<string, AccountRow>()
  /** Undo steps within the retained log, oldest first. */
  #steps: Step[] = []
  /** Deleted accounts by user name, oldest first. */
  readonly #deleted = new Map<string, string[]>()
  #lastChange: { readonly index: LogIndex; readonly body: AccountBody } | undefined

  constructor(needs: AmendmentsNeeds) {
    this.#needs = needs
  }

  /** Undefined: unchanged since registration. */
  of({ username, account, salt }: RegisterBody): AccountRow | undefined {
    return this.rowOf({ username, account: accountOf({ account, salt }) })
  }

  rowOf(key: AccountKey): AccountRow | undefined {
    return this.#rows.get(accountKeyOf(key))
  }

  rows(): Iterable<AccountRow> {
    return this.#rows.values()
  }

  isDeleted(registration: RegisterBody): boolean {
    return this.of(registration)?.isDeleted === true
  }

  deletedOf(username: string): readonly string[] {
    return this.#deleted.get(username) ?? []
  }

  /** The account change at `index`, if that is the last one applied. */
  saidAt(index: LogIndex): AccountBody | undefined {
    return this.#lastChange?.index === index ? this.#lastChange.body : undefined
  }

  /** The table as it was at `index`. */
  rowsAt(index: LogIndex): AccountRow[] {
    const rows = new Map(this.#rows)
    for (const { row, before } of this.#stepsAfter(index).reverse()) {
      const key = accountKeyOf(row)
      if (before === undefined) rows.delete(key)
      else rows.set(key, before)
    }
    return [...rows.values()]
  }

  apply(entry: LogEntry, index: LogIndex): void {
    if (entry.kind === 'register') this.#applyRegistration(entry, index)
    if (entry.kind !== 'account') return
    const body = this.#read(entry)
    if (body === undefined) return
    this.#lastChange = { index, body }
    if (body.does !== 'kick') this.#change(index, body, [entry.publisher, entry.n])
  }

  truncateTo(end: LogIndex): void {
    const cut = this.#stepsAfter(end)
    this.#steps.length -= cut.length
    for (const { row, before } of cut.reverse()) this.#put(row, before)
  }

  settle(settled: LogIndex): void {
    if ((this.#steps[0]?.index ?? Infinity) > settled) return
    this.#steps = this.#stepsAfter(settled)
  }

  snapshotAt(index: LogIndex): Partial<Tables> {
    return { accounts: this.rowsAt(index) }
  }

  changesFor({ upTo }: DroppedEntries, { accounts = [] }: Partial<TableChanges>): Partial<TableChanges> {
    const changes = new Map<string, AccountRow>()
    for (const step of this.#steps) {
      if (step.index > upTo) break
      changes.set(accountKeyOf(step.row), step.row)
    }
    return { accounts: unlessEmpty([...accounts, ...changes.values()]) }
  }

  /** Republishes changes that the snapshot lacks; otherwise a ban could be lost. */
  beforeSnapshot({ accountChanges }: Republish): () => void {
    const before = [...this.#rows.values()]
    return () => {
      const missing = before.flatMap((row) => missingChanges(row, this.rowOf(row)))
      for (const change of missing) accountChanges.republish(change)
    }
  }

  restart({ base: { accounts = [] } }: Restart): void {
    this.#steps = []
    this.#rows.clear()
    this.#deleted.clear()
    for (const row of accounts) this.#put(undefined, row)
  }

  /** A registration lists the name's deleted accounts, because their deletion entries may come later. */
  #applyRegistration(entry: LogEntry, index: LogIndex): void {
    const said = registrationIn(entry, this.#needs.platform)
    if (said === undefined) return
    for (const account of said.after ?? [])
      this.#change(index, { username: said.username, account, does: 'delete' }, [entry.publisher, entry.n])
  }

  #change(index: LogIndex, body: AccountBody, mark: PublisherMark): void {
    const before = this.rowOf(body)
    const row = changedAccount(before, body, mark)
    if (row === before) return
    this.#steps.push({ index, row, before })
    this.#put(before, row)
  }

  /** At least one of the two is defined. */
  #put(old: AccountRow | undefined, row: AccountRow | undefined): void {
    const { username, account } = (row ?? old)!
    const key = accountKeyOf({ username, account })
    if (row === undefined) this.#rows.delete(key)
    else this.#rows.set(key, row)
    if (old?.isDeleted === row?.isDeleted) return
    const others = this.deletedOf(username).filter((each) => each !== account)
    const deleted = row?.isDeleted === true ? [...others, account].slice(-maxDeletedPerName) : others
    if (deleted.length === 0) this.#deleted.delete(username)
    else this.#deleted.set(username, deleted)
  }

  #stepsAfter(index: LogIndex): Step[] {
    const after = this.#steps.findIndex((step) => step.index > index)
    return after === -1 ? [] : this.#steps.slice(after)
  }

  /** Every server skips a malformed body, so that it cannot break the log. */
  #read(entry: LogEntry): AccountBody | undefined {
    try {
      return accountBodyShape(JSON.parse(this.#needs.platform.decodeUtf8(entry.body)), 'account')
    } catch (error) {
      if (error instanceof MalformedMessage || error instanceof SyntaxError) return undefined
      throw error
    }
  }
}
