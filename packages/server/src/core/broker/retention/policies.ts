/** Projection of the retention policies, and the one place where history asks what to keep and what is purged. */
import {
  broadcastFilter,
  changedValue,
  hasLimit,
  maxPolicies,
  maxPolicyMarks,
  policyBodyShape,
  policyRowShape,
  type LogEntry,
  type LogIndex,
  type PolicyRow,
  type Timestamp,
} from '@jwp/protocol'
import type { Restart } from '../../replication/services.js'
import { bodyOf, KeyedTable, keyedTable } from '../common/keyed-table.js'
import type { Republish } from '../common/projection.js'
import { limitsOf, longerOf, PolicyIndex, policyOf, type RetentionPolicy } from './policy-index.js'
import type { Purges } from './purges.js'
import type { CommonParts } from '../common/parts.js'

export type { RetentionPolicy }

export const policiesTable = keyedTable('policies', policyRowShape)

/** How long an undone change stays in force while it waits to be logged again. */
const holdMs = 60_000

export interface PoliciesNeeds extends Pick<CommonParts, 'platform' | 'time'> {
  readonly purges: Pick<Purges, 'revision' | 'upTo'>
}

interface Held {
  readonly filter: string
  readonly row: PolicyRow
  readonly untilMs: number
}

/** Rows by filter. A removed policy keeps its row, because concurrent changes to it may still arrive. */
export class Policies extends KeyedTable<PolicyRow> {
  /** Changes that a truncation or snapshot has undone, oldest first. */
  #held: readonly Held[] = []
  #releases = 0
  #indexes:
    { readonly version: number; readonly logged: PolicyIndex; readonly held?: PolicyIndex } | undefined

  constructor(private readonly needs: PoliciesNeeds) {
    super(policiesTable)
  }

  /** Changes with every change of a policy or tombstone. */
  get version(): number {
    return this.#policyVersion + this.needs.purges.revision
  }

  /** False while undone changes are still in force. */
  get isSettled(): boolean {
    this.#expire()
    return this.#held.length === 0
  }

  /** The policy that applies to a topic. @param topic undefined: broadcasts */
  of(topic: string | undefined): RetentionPolicy | undefined {
    return this.covering(topic ?? broadcastFilter)
  }

  /** The most specific policy whose filter matches all that this one does. */
  covering(filter: string): RetentionPolicy | undefined {
    const { logged, held } = this.#current()
    return longerOf(held?.covering(filter), logged.covering(filter))
  }

  /** Sorted by filter. */
  all(): readonly RetentionPolicy[] {
    const { logged, held } = this.#current()
    return (held ?? logged).all
  }

  /** Messages with a timestamp up to the result are purged; 0: none. */
  purgedUpTo(topic: string | undefined): Timestamp {
    return this.needs.purges.upTo(topic)
  }

  /** Whether the log lacks a change that this row has. */
  lacks(filter: string, { heads }: PolicyRow): boolean {
    const known = new Map(this.rows.get(filter)?.knows)
    return heads.some(([by, n]) => (known.get(by) ?? 0) < n)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const body = entry.kind === 'policy' ? bodyOf(entry, policyBodyShape, this.needs.platform) : undefined
    if (body === undefined) return
    const { filter, limits, knows } = body
    const change = { value: limits, knows, mark: [entry.publisher, entry.n] as const }
    this.put(index, filter, { ...changedValue(this.rows.get(filter), change, maxPolicyMarks), index })
    this.#held = this.#held.filter((each) => each.filter !== filter || this.lacks(filter, each.row))
    if (!hasLimit(limits)) this.#forgetOldestRemoval(index)
  }

  override truncateTo(end: LogIndex): void {
    const undone = [...this.rows].filter(([, { index }]) => index > end)
    super.truncateTo(end)
    this.#hold(undone)
  }

  override restart(restart: Restart): void {
    const before = [...this.rows]
    super.restart(restart)
    this.#held = this.#held.filter(({ filter, row }) => this.lacks(filter, row))
    this.#hold(before)
  }

  /** Changes that the snapshot lacks are published again. */
  beforeSnapshot({ retentionChanges }: Republish): () => void {
    const before = new Map(this.rows)
    return () => retentionChanges.keepPolicies(before)
  }

  #hold(rows: readonly (readonly [string, PolicyRow])[]): void {
    const untilMs = this.needs.time.nowMs + holdMs
    const lost = rows.filter(([filter, row]) => this.lacks(filter, row))
    this.#held = [...this.#held, ...lost.map(([filter, row]) => ({ filter, row, untilMs }))]
  }

  #expire(): void {
    const { nowMs } = this.needs.time
    if (nowMs < (this.#held[0]?.untilMs ?? Infinity)) return
    this.#held = this.#held.filter(({ untilMs }) => nowMs < untilMs)
    this.#releases++
  }

  #forgetOldestRemoval(index: LogIndex): void {
    const removed = [...this.rows].filter(([, { heads }]) => !hasLimit(limitsOf(heads)))
    if (removed.length <= maxPolicies) return
    const [oldest] = removed.reduce((a, b) => (a[1].index < b[1].index ? a : b))
    this.put(index, oldest, undefined)
  }

  get #policyVersion(): number {
    this.#expire()
    return this.revision + this.#releases
  }

  #current(): { readonly logged: PolicyIndex; readonly held?: PolicyIndex } {
    const version = this.#policyVersion
    if (this.#indexes?.version === version) return this.#indexes
    const heads = new Map(Array.from(this.rows, ([filter, row]) => [filter, row.heads]))
    const indexed = (): PolicyIndex => new PolicyIndex([...heads].flatMap((each) => policyOf(...each) ?? []))
    const logged = indexed()
    for (const { filter, row } of this.#held) heads.set(filter, [...(heads.get(filter) ?? []), ...row.heads])
    this.#indexes = { version, logged, ...(this.#held.length === 0 ? {} : { held: indexed() }) }
    return this.#indexes
  }
}
