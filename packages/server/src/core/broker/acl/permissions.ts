/**
 * Projection of the ACLs. It keeps their history, since lagging subscribers are checked against the rules at the index
 * that they read. The part before the retained log is in memory only.
 */
import {
  accessBodyShape,
  accessKeyOf,
  accessRowShape,
  changedRule,
  list,
  type AccessKey,
  type AccessRow,
  type LogEntry,
  type LogIndex,
  type Platform,
} from '@jwp/protocol'
import { AccessRules } from './access-rules.js'
import type { Restart } from '../../replication/log/log-projection.js'
import type { TableChanges, Tables } from '../../replication/storage/store-change.js'
import { bodyOf } from '../keyed-table.js'
import type { DroppedEntries, Republish, StoredTable, TableProjection } from '../projection.js'

export interface PermissionsNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
  /** Allow when no rule matches. */
  readonly isOpen: boolean
}

interface Step {
  readonly index: LogIndex
  /** The rule from that index on. */
  readonly row: AccessRow
}

/** Changes that are remembered after they have left the log, for backlogs that are read from the history. */
const maxSettledSteps = 1_024

export const accessTable: StoredTable<readonly AccessRow[]> = {
  name: 'access',
  layout: 'value',
  check: list(accessRowShape, 1_000_000),
  toRecords: ({ access }) => [['access', access]],
  fromRecords: ([record]) => ({ access: record?.[1] ?? [] }),
  writes: ({ access }) => (access === undefined ? [] : [['access', access]]),
}

export class Permissions implements TableProjection {
  readonly #needs: PermissionsNeeds
  /** The oldest known rules. */
  readonly #base = new Map<string, AccessRow>()
  /** Later changes, in log order. */
  #steps: Step[] = []
  /** The start of the retained log. */
  #settled: LogIndex = 0
  #now: AccessRules
  #size = 0
  /** Cache of earlier rule sets, by number of steps applied. */
  readonly #past = new Map<number, AccessRules>()

  constructor(needs: PermissionsNeeds) {
    this.#needs = needs
    this.#now = new AccessRules([], needs.isOpen)
  }

  get now(): AccessRules {
    return this.#now
  }

  /** Includes removed rules, which are kept because concurrent changes to them may still arrive. */
  get size(): number {
    return this.#size
  }

  /** Whether reading may be denied at any index. */
  get mayForbidReading(): boolean {
    return this.#steps.length > 0 || this.#now.restricts('subscribe')
  }

  /** As `forMessageAt`, but no earlier than the retained log: streams are told only of the changes in it. */
  at(index: LogIndex): AccessRules {
    return this.forMessageAt(Math.max(index, this.#settled))
  }

  /** The rules at this index, or the oldest known ones. */
  forMessageAt(index: LogIndex): AccessRules {
    const { length } = this.#steps
    if (length === 0 || this.#steps[length - 1]!.index <= index) return this.#now
    const before = this.#steps.findIndex((step) => step.index > index)
    let rules = this.#past.get(before)
    if (rules !== undefined) return rules
    rules = new AccessRules(this.#tableAfter(before).values(), this.#needs.isOpen)
    // Enough for a few lagging subscribers; the rest is rebuilt on demand.
    if (this.#past.size >= 4) this.#past.clear()
    this.#past.set(before, rules)
    return rules
  }

  rowOf(key: AccessKey): AccessRow | undefined {
    const name = accessKeyOf(key)
    return this.#steps.findLast(({ row }) => accessKeyOf(row) === name)?.row ?? this.#base.get(name)
  }

  /** The table as it was at `index`. */
  rowsAt(index: LogIndex): AccessRow[] {
    const after = this.#steps.findIndex((step) => step.index > index)
    return [...this.#tableAfter(after === -1 ? this.#steps.length : after).values()]
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const body = entry.kind === 'access' ? bodyOf(entry, accessBodyShape, this.#needs.platform) : undefined
    if (body === undefined) return
    this.#steps.push({ index, row: changedRule(this.rowOf(body), body, [entry.publisher, entry.n]) })
    this.#changed()
  }

  truncateTo(end: LogIndex): void {
    if ((this.#steps.at(-1)?.index ?? 0) <= end) return
    this.#steps = this.#steps.filter(({ index }) => index <= end)
    this.#changed()
  }

  settle(settled: LogIndex): void {
    this.#settled = settled
    if ((this.#steps[maxSettledSteps]?.index ?? Infinity) > settled) return
    const excess = this.#steps.findLastIndex(({ index }) => index <= settled) + 1 - maxSettledSteps
    for (const { row } of this.#steps.splice(0, excess)) this.#base.set(accessKeyOf(row), row)
    this.#past.clear()
  }

  snapshotAt(index: LogIndex): Partial<Tables> {
    return { access: this.rowsAt(index) }
  }

  changesFor(dropped: DroppedEntries, { access }: Partial<TableChanges>): Partial<TableChanges> {
    return { access: dropped.has('access') ? this.rowsAt(dropped.upTo) : access }
  }

  /** ACL changes that the snapshot lacks are published again. */
  beforeSnapshot({ accessChanges }: Republish): () => void {
    const before = this.rowsAt(Infinity)
    return () => accessChanges.keep(before)
  }

  restart({ base: { access } }: Restart): void {
    this.#base.clear()
    for (const row of access) this.#base.set(accessKeyOf(row), row)
    this.#steps = []
    this.#settled = 0
    this.#changed()
  }

  #changed(): void {
    this.#past.clear()
    const table = this.#tableAfter(this.#steps.length)
    this.#size = table.size
    this.#now = new AccessRules(table.values(), this.#needs.isOpen)
  }

  #tableAfter(steps: number): Map<string, AccessRow> {
    const table = new Map(this.#base)
    for (const { row } of this.#steps.slice(0, steps)) table.set(accessKeyOf(row), row)
    return table
  }
}
