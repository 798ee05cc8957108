/** One session's subscriptions, and what they make of a message. */
import type { SubscriptionRow } from '../../broker/persistent/rows.js'
import { TopicTree } from '../../broker/topic-tree.js'
import type { Stored } from './messages.js'
import type { QoS } from './packets.js'

/** How one message is sent: once, however many subscriptions match. */
export interface Match {
  readonly qos: QoS
  readonly retain: boolean
  readonly subscriptionIds: readonly number[]
}

const noIds: readonly number[] = []

export class Subscriptions {
  readonly all = new Map<string, SubscriptionRow>()
  readonly #tree = new TopicTree<SubscriptionRow>()
  #last: { readonly topic: string; readonly rows: readonly SubscriptionRow[] } | undefined
  /** How many have a QoS or an option, and so need more than the bytes that all subscribers share. */
  special = 0
  noLocal = 0
  /** All subscriptions apply after this index. */
  newest = 0

  /** Undefined deletes. */
  set(filter: string, row: SubscriptionRow | undefined): void {
    this.#count(this.all.get(filter), -1)
    this.#count(row, 1)
    this.#last = undefined
    if (row === undefined) {
      this.all.delete(filter)
      return this.#tree.delete(filter)
    }
    this.all.set(filter, row)
    this.#tree.set(filter, row)
    this.newest = Math.max(this.newest, row.after)
  }

  truncateTo(end: number): void {
    for (const [filter, row] of this.all) if (row.after > end) this.set(filter, { ...row, after: end })
    this.newest = Math.min(this.newest, end)
  }

  /** The filters whose messages must not be lost. */
  reliable(): string[] {
    return [...this.all].filter(([, { qos }]) => qos > 0).map(([filter]) => filter)
  }

  match(message: Stored, session: string): Match | undefined {
    const { topic } = message
    if (this.#last?.topic !== topic) this.#last = { topic, rows: this.#tree.matchedBy(topic) }
    let [qos, retain, subscriptionIds] = [-1, false, noIds]
    for (const row of this.#last.rows) {
      if (message.index <= row.after || (row.noLocal === true && message.session === session)) continue
      qos = Math.max(qos, row.qos)
      retain ||= row.retainAsPublished === true && message.isRetained
      if (row.identifier !== undefined) subscriptionIds = [...subscriptionIds, row.identifier]
    }
    return qos < 0 ? undefined : { qos: Math.min(qos, message.qos) as QoS, retain, subscriptionIds }
  }

  #count(row: SubscriptionRow | undefined, more: number): void {
    if (row === undefined) return
    if (row.noLocal === true) this.noLocal += more
    if (row.qos > 0 || row.noLocal === true || row.retainAsPublished === true || row.identifier !== undefined)
      this.special += more
  }
}
