/**
 * Projection of the ACLs. It keeps their history, since lagging subscribers are checked against the rules at the index
 * that they read. The part before the retained log is in the rows (`earlier-verdicts.ts`).
 */
import {
  accessBodyShape,
  accessKeyOf,
  accessRowShape,
  changedRule,
  list,
  verdictOf,
  type AccessBody,
  type AccessKey,
  type AccessRow,
  type LogEntry,
  type LogIndex,
  type Platform,
  type PublisherMark,
  type Verdict,
} from '@jwp/protocol'
import { AccessRules } from './access-rules.js'
import { afterForgetting, forgetBodyShape, forgottenKey, isKnown, isReset } from './forgotten-rules.js'
import type { Visits } from './rule-set.js'
import type { Restart, TableChanges, Tables } from '../../replication/services.js'
import { firstWhere } from '../common/first-where.js'
import { bodyOf } from '../common/keyed-table.js'
import type { DroppedEntries, Republish, StoredTable, TableProjection } from '../common/projection.js'
import { keyOfSetting, settingAt, type StoredSetting } from '../common/stored-settings.js'
import { withEarlierVerdicts } from './earlier-verdicts.js'

export interface PermissionsNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
  /** Allow when no rule matches, unless the cluster has stored `--access closed`. */
  readonly isOpen: boolean
}

interface Step {
  readonly index: LogIndex
  /** The new state of the changed ACL rule, in force from `index` on. */
  readonly row: AccessRow
  /** The keys of the rows that this step deletes. */
  readonly forgotten?: readonly string[]
}

/** After this many changes, the rule index is rebuilt without the superseded rules. */
const maxVersions = 256
/** Four rule indexes serve a few lagging subscribers. Others are rebuilt on demand. */
const maxPastIndexes = 4
/** The rules and tree nodes that checks visit in a microsecond. */
const visitsPerUs = 16

export const accessTable: StoredTable<readonly AccessRow[]> = {
  name: 'access',
  layout: 'value',
  check: list(accessRowShape, 1_000_000),
  toRecords: ({ access }) => [['access', access]],
  fromRecords: ([record]) => ({ access: record?.[1] ?? [] }),
  writes: ({ access }) => (access === undefined ? [] : [['access', access]]),
}

export class Permissions implements TableProjection {
  /** The rules at the start of the retained log. */
  readonly #base = new Map<string, AccessRow>()
  /** Looks up the rules at an index before the retained log. Built on demand. */
  #timeline: ((index: LogIndex) => AccessRules) | undefined
  /** The changes within the retained log, in log order. */
  #steps: Step[] = []
  /** The start of the retained log. */
  #settled: LogIndex = 0
  /** The current ACL rules: those in `#base`, with all changes in `#steps` applied. */
  #table = new Map<string, AccessRow>()
  #now: AccessRules | undefined
  /** The rule sets that were in effect before each of the most recent changes. */
  #recent: AccessRules[] = []
  #counts = { rules: 0, resets: 0 }
  /**
   * A cache of earlier rule sets, in series of up to `maxVersions` that share a rule index. The key is the number of
   * changes in `#steps` that the first one includes.
   */
  readonly #past = new Map<number, AccessRules[]>()
  readonly #visits: Visits = { count: 0 }

  constructor(private readonly needs: PermissionsNeeds) {}

  get now(): AccessRules {
    return (this.#now ??= new AccessRules(this.#table.values(), this.needs.isOpen, this.#visits))
  }

  /** The estimated cost of all searches and rule indexes so far. Work in steps is charged its growth. */
  get spentUs(): number {
    return this.#visits.count / visitsPerUs
  }

  /** The number of rules in force. */
  get size(): number {
    return this.#counts.rules
  }

  /** The rules in force, without the tombstones and the stored settings. */
  rulesInForce(): AccessRow[] {
    return [...this.#table.values()].filter(isRule)
  }

  setting(name: StoredSetting): Verdict {
    const row = this.rowOf(keyOfSetting(name))
    return row === undefined ? 'default' : verdictOf(row)
  }

  get resetCount(): number {
    return this.#counts.resets
  }

  /** Reset rules, oldest first. They are kept because concurrent changes to them may still arrive. */
  get resets(): AccessRow[] {
    return [...this.#table.values()].filter(isReset)
  }

  /**
   * Resetting an ACL rule leaves a tombstone, and old tombstones are deleted. This is the merged version vector of the
   * deleted ones: for each server, its latest change that they covered.
   */
  get forgottenUpTo(): readonly PublisherMark[] {
    return this.rowOf(forgottenKey)?.knows ?? []
  }

  /** Whether reading may be denied at any index of the retained log. */
  get mayForbidReading(): boolean {
    return this.#steps.length > 0 || this.now.restricts('subscribe')
  }

  /**
   * Like `forMessageAt`, but clamps `index` to the retained log, since streams are notified only of the ACL changes in
   * that log.
   */
  at(index: LogIndex): AccessRules {
    return this.forMessageAt(Math.max(index, this.#settled))
  }

  /** The rules for reading the message at this index. */
  forMessageAt(index: LogIndex): AccessRules {
    if (index < this.#settled)
      return (this.#timeline ??= AccessRules.timeline(
        [...this.#base.values()],
        this.needs.isOpen,
        this.#visits,
      ))(index)
    const { length } = this.#steps
    if (length === 0 || this.#steps[length - 1]!.index <= index) return this.now
    const before = firstWhere(this.#steps, (step) => step.index > index)
    return this.#recent.at(before - length) ?? this.#rulesAfter(before)
  }

  /** A subscriber that passes thousands of changes builds one rule index per series, not one per change. */
  #rulesAfter(steps: number): AccessRules {
    const first = steps - (steps % maxVersions)
    let series = this.#past.get(first)
    if (series === undefined) {
      if (this.#past.size >= maxPastIndexes) this.#past.delete(this.#past.keys().next().value!)
      series = [new AccessRules(this.#tableAfter(first).values(), this.needs.isOpen, this.#visits)]
      this.#visits.count += first * visitsPerUs
      this.#past.set(first, series)
    }
    for (const { row } of this.#steps.slice(first + series.length - 1, steps))
      series.push(series.at(-1)!.with(row))
    return series[steps - first]!
  }

  /** The new state of the rule that the entry at this index of the retained log has changed, if any. */
  changeAt(index: LogIndex): AccessRow | undefined {
    const step = this.#steps[firstWhere(this.#steps, (each) => each.index >= index)]
    return step?.index === index ? step.row : undefined
  }

  /** The indexes at which the rules for reading have changed, as far as they are known. Unordered. */
  changeIndexes(): LogIndex[] {
    const earlier = [...this.#base.values()].flatMap(({ earlier = [] }) => earlier.map(([until]) => until))
    return [...earlier, ...this.#steps.flatMap(({ index, row }) => (row.may === 'subscribe' ? [index] : []))]
  }

  rowOf(key: AccessKey): AccessRow | undefined {
    return this.#table.get(accessKeyOf(key))
  }

  /** The table as it was at `index`. */
  rowsAt(index: LogIndex): AccessRow[] {
    const after = this.#steps.findIndex((step) => step.index > index)
    return [...(after === -1 ? this.#table : this.#tableAfter(after)).values()]
  }

  apply(entry: LogEntry, index: LogIndex): void {
    if (entry.kind !== 'access' && entry.kind !== 'rule') return
    const { platform } = this.needs
    const change = bodyOf(entry, accessBodyShape, platform)
    const forget = entry.kind === 'rule' ? bodyOf(entry, forgetBodyShape, platform) : undefined
    if (change !== undefined) {
      const row = this.#changedBy(change, [entry.publisher, entry.n])
      this.#add({ index, row: withEarlierVerdicts(row, this.rowOf(change), index) })
    } else if (forget !== undefined) this.#add({ index, ...afterForgetting(this.#table, forget) })
  }

  /**
   * Returns the rule's row after a change. A late "allow" may be based on a rule that has since been reset, and whose
   * tombstone is deleted. Its author may not have seen that reset, so the "allow" is applied as another reset.
   */
  #changedBy(change: AccessBody, mark: PublisherMark): AccessRow {
    const row = this.rowOf(change)
    const isStale = row === undefined && change.knows.some((known) => isKnown(known, this.forgottenUpTo))
    return changedRule(
      row,
      isStale && change.verdict === 'allow' ? { ...change, verdict: 'default' } : change,
      mark,
    )
  }

  #add(step: Step): void {
    const { row, forgotten = [] } = step
    for (const key of new Set([accessKeyOf(row), ...forgotten])) this.#count(this.#table.get(key), -1)
    this.#count(row, 1)
    this.#steps.push(step)
    applyStep(this.#table, step)
    const before = this.#now
    this.#recent = before === undefined ? [] : [...this.#recent.slice(1 - maxVersions), before]
    // The rows that this step deletes are tombstones, which are not in the rule index, so only `row` needs indexing.
    this.#now = before !== undefined && before.version < maxVersions ? before.with(row) : undefined
  }

  #count(row: AccessRow | undefined, sign: 1 | -1): void {
    if (row === undefined) return
    if (isReset(row)) this.#counts.resets += sign
    else if (isRule(row)) this.#counts.rules += sign
  }

  truncateTo(end: LogIndex): void {
    if ((this.#steps.at(-1)?.index ?? 0) <= end) return
    this.#steps = this.#steps.filter(({ index }) => index <= end)
    this.#changed()
  }

  settle(settled: LogIndex): void {
    this.#settled = settled
    const count = firstWhere(this.#steps, ({ index }) => index > settled)
    if (count === 0) return
    for (const step of this.#steps.splice(0, count)) applyStep(this.#base, step)
    this.#timeline = undefined
    this.#past.clear()
  }

  snapshotAt(index: LogIndex): Partial<Tables> {
    return { access: this.rowsAt(index) }
  }

  changesFor(dropped: DroppedEntries, { access }: Partial<TableChanges>): Partial<TableChanges> {
    return { access: dropped.has('access', 'rule') ? this.rowsAt(dropped.upTo) : access }
  }

  /** ACL changes that the snapshot lacks are published again. */
  beforeSnapshot({ accessChanges }: Republish): () => void {
    const before = this.rowsAt(Infinity)
    return () => accessChanges.keep(before)
  }

  restart({ base: { access, index } }: Restart): void {
    this.#base.clear()
    for (const row of access) this.#base.set(accessKeyOf(row), row)
    this.#steps = []
    this.#settled = index
    this.#timeline = undefined
    this.#changed()
  }

  #changed(): void {
    this.#past.clear()
    this.#recent = []
    this.#table = this.#tableAfter(this.#steps.length)
    this.#counts = { rules: 0, resets: 0 }
    for (const row of this.#table.values()) this.#count(row, 1)
    this.#now = undefined
  }

  #tableAfter(steps: number): Map<string, AccessRow> {
    const table = new Map(this.#base)
    for (const step of this.#steps.slice(0, steps)) applyStep(table, step)
    return table
  }
}

function isRule(row: AccessRow): boolean {
  return verdictOf(row) !== 'default' && settingAt(row) === undefined
}

function applyStep(table: Map<string, AccessRow>, { row, forgotten = [] }: Step): void {
  const key = accessKeyOf(row)
  for (const each of forgotten) table.delete(each)
  // Reinsert a reset, so that the map lists resets in chronological order.
  if (isReset(row)) table.delete(key)
  table.set(key, row)
}
