/**
 * One session's subscriptions, and the matching of messages against them. A message is matched when it is read, but
 * against the subscriptions that existed when it was published. So a replaced or ended subscription stays as a *former*
 * one until its backlog is delivered.
 */
import { isExactFilter, type LogIndex } from '@jwp/protocol'
import {
  isSameRow,
  type FormerRow,
  type SubscriptionOptions,
  type SubscriptionRow,
} from '../../broker/services.js'
import { TopicTree } from '../../broker/common/topic-tree.js'
import { LazyMap } from './lazy-map.js'
import type { Stored } from './messages.js'
import type { QoS } from './packets.js'

/** How a message is sent in one packet, however many subscriptions match. */
export interface Match {
  readonly qos: QoS
  readonly retain: boolean
  readonly subscriptionIds: readonly number[]
  /**
   * The preferred form, if the subscriptions differ in their identifiers: one packet for each identifier, and one for
   * the subscriptions without any. Node-RED ignores a packet with several identifiers.
   */
  readonly copies?: readonly Match[] | undefined
}

/** A message with more identifiers than this, or whose copies would have more bytes, is sent in one packet. */
const maxCopies = 64
const maxCopiedBytes = 67_108_864

const noIds: readonly number[] = []

type Matched = Pick<Stored, 'index' | 'isRetained' | 'payload' | 'qos' | 'session'>
type Row = SubscriptionRow & { readonly until?: LogIndex }

/**
 * Whether the subscription has a QoS above 0 or an option, and so cannot use the packets that all subscribers share.
 */
export const isSpecial = ({ qos, noLocal, retainAsPublished, identifier }: SubscriptionOptions): boolean =>
  qos > 0 || noLocal === true || retainAsPublished === true || identifier !== undefined

export const haveSameOptions = (a: SubscriptionOptions, b: SubscriptionOptions): boolean =>
  a.qos === b.qos &&
  a.identifier === b.identifier &&
  (a.noLocal === true) === (b.noLocal === true) &&
  (a.retainAsPublished === true) === (b.retainAsPublished === true)

export class Subscriptions {
  readonly all = new LazyMap<string, SubscriptionRow>()
  /** The subscriptions with wildcards. */
  #tree: TopicTree<SubscriptionRow> | undefined
  /** Replaced or ended subscriptions that still apply to the backlog, by filter. */
  readonly former = new LazyMap<string, readonly FormerRow[]>()
  #formerTree: TopicTree<readonly FormerRow[]> | undefined
  /** A lower bound of the log indexes at which the subscriptions in `former` stop applying. */
  #firstUntil = Infinity
  #last: { readonly topic: string; readonly rows: readonly Row[] } | undefined
  #lastRow: SubscriptionRow | undefined
  /** How many subscriptions pass `isSpecial`. A filter with former subscriptions counts as one. */
  special = 0
  noLocal = 0
  /**
   * The highest log index at which a subscription began or a former one ended. After it, exactly the current
   * subscriptions apply.
   */
  newest = 0

  get hasFormer(): boolean {
    return this.#formerTree !== undefined
  }

  /** Sets the filter's subscription, or deletes it if `given` is undefined. */
  set(filter: string, given: SubscriptionRow | undefined): void {
    // Reuse the previous row object if it is equal, since the filters of one SUBSCRIBE usually have the same options.
    const row = given && (isSameRow(this.#lastRow, given) ? this.#lastRow : (this.#lastRow = given))
    this.#count(this.all.get(filter), -1)
    this.#count(row, 1)
    this.#last = undefined
    if (row === undefined) {
      this.all.delete(filter)
      return this.#tree?.delete(filter)
    }
    this.all.set(filter, row)
    if (!isExactFilter(filter)) (this.#tree ??= new TopicTree()).set(filter, row)
    this.newest = Math.max(this.newest, row.after)
  }

  addFormer(row: FormerRow): void {
    this.#setFormer(row.filter, [...(this.former.get(row.filter) ?? []), row])
  }

  /**
   * Drops and returns the replaced or ended subscriptions that apply only up to `mark`.
   * @param mark the session will never reread messages up to this index
   */
  reached(mark: LogIndex): FormerRow[] {
    return mark < this.#firstUntil ? [] : this.dropFormer(({ until }) => until <= mark)
  }

  /** @returns the former subscriptions that were dropped */
  dropFormer(isOver: (row: FormerRow) => boolean): FormerRow[] {
    this.#firstUntil = Infinity
    return [...this.former].flatMap(([filter, rows]) => {
      this.#setFormer(
        filter,
        rows.filter((row) => !isOver(row)),
      )
      return rows.filter(isOver)
    })
  }

  truncateTo(end: number): void {
    const clip = (row: FormerRow): FormerRow => ({ ...row, until: Math.min(row.until, end) })
    for (const [filter, rows] of this.former) this.#setFormer(filter, rows.map(clip))
    for (const [filter, row] of this.all) if (row.after > end) this.set(filter, { ...row, after: end })
    this.newest = Math.min(this.newest, end)
  }

  /**
   * The filters whose messages after this index must not be lost, and the index at which the next such subscription
   * begins. What a filter lost before its subscription began does not concern the session.
   */
  reliable(after: LogIndex, begunBy = after): { filters: string[]; upTo: LogIndex } {
    const filters = new Set<string>()
    let upTo = Infinity
    const add = (filter: string, row: Row): void => {
      if (row.qos === 0 || (row.until ?? Infinity) <= after) return
      if (row.after <= begunBy) filters.add(filter)
      else upTo = Math.min(upTo, row.after)
    }
    for (const [filter, row] of this.all) add(filter, row)
    for (const [filter, rows] of this.former) for (const row of rows) add(filter, row)
    return { filters: [...filters], upTo }
  }

  hasReliable(after: LogIndex): boolean {
    for (const { qos } of this.all.values()) if (qos > 0) return true
    return [...this.former.values()].flat().some(({ qos, until }) => qos > 0 && until > after)
  }

  match(message: Stored, session: { readonly key: string }): Match | undefined {
    return matchAmong(this.#rowsOf(message.topic), message, session)
  }

  #rowsOf(topic: string): readonly Row[] {
    if (this.#last?.topic === topic) return this.#last.rows
    const exact = this.all.get(topic)
    if ((this.#tree ?? this.#formerTree) === undefined) return exact === undefined ? [] : [exact]
    const rows: Row[] = this.#tree?.matchedBy(topic) ?? []
    if (exact !== undefined) rows.push(exact)
    for (const former of this.#formerTree?.matchedBy(topic) ?? []) rows.push(...former)
    this.#last = { topic, rows }
    return rows
  }

  #count(row: SubscriptionRow | undefined, more: number): void {
    if (row === undefined) return
    if (row.noLocal === true) this.noLocal += more
    if (isSpecial(row)) this.special += more
  }

  #setFormer(filter: string, rows: readonly FormerRow[]): void {
    this.special += Number(rows.length > 0) - Number(this.former.has(filter))
    this.#last = undefined
    if (rows.length === 0) {
      this.former.delete(filter)
      if (this.former.size === 0) this.#formerTree = undefined
      return this.#formerTree?.delete(filter)
    }
    this.former.set(filter, rows)
    this.#formerTree ??= new TopicTree()
    this.#formerTree.set(filter, rows)
    for (const { until } of rows) {
      this.#firstUntil = Math.min(this.#firstUntil, until)
      this.newest = Math.max(this.newest, until)
    }
  }
}

/** How a message is sent for these subscriptions, whose filters match its topic. */
export function matchAmong(
  rows: readonly Row[],
  message: Matched,
  session: { readonly key: string },
): Match | undefined {
  const all = matchOf(rows, message, session)
  if (all === undefined || rows.length === 1 || all.subscriptionIds.length === 0) return all
  const count = all.subscriptionIds.length
  if (count > maxCopies || count * message.payload.length > maxCopiedBytes) return all
  const copies = [undefined, ...all.subscriptionIds.toSorted((a, b) => a - b)].flatMap((identifier) => {
    const own = rows.filter((row) => row.identifier === identifier)
    return matchOf(own, message, session) ?? []
  })
  return copies.length === 1 ? all : { ...all, copies }
}

/** The single copy that serves all those of these subscriptions that apply to the message. */
function matchOf(
  rows: readonly Row[],
  message: Matched,
  session: { readonly key: string },
): Match | undefined {
  let qos = -1
  let retain = false
  let identifiers: Set<number> | undefined
  for (const row of rows) {
    if (message.index <= row.after || message.index > (row.until ?? Infinity)) continue
    if (row.noLocal === true && message.session === session.key) continue
    qos = Math.max(qos, row.qos)
    retain ||= row.retainAsPublished === true && message.isRetained
    if (row.identifier !== undefined) (identifiers ??= new Set()).add(row.identifier)
  }
  if (qos < 0) return undefined
  const subscriptionIds = identifiers === undefined ? noIds : [...identifiers]
  return { qos: Math.min(qos, message.qos) as QoS, retain, subscriptionIds }
}
