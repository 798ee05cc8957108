/**
 * Indexes users and devices by the start of their backlogs, so that storing old log entries visits only the users and
 * devices that still need them.
 */
import type { LogIndex, PresenceRow } from '@jwp/protocol'
import { DeadlineQueue } from '../../../base/deadline-queue.js'
import type { OfflinePolicy } from '../../../flags/policies.js'
import { backlogStart, type OldestBacklog } from '../../durable/backlog.js'
import { durableStart, heldStart } from '../../durable/rows.js'
import type { Presence } from '../../presence/presence.js'

type Table = Pick<Presence, 'deliveredTo' | 'onPending' | 'row' | 'rows'>

/**
 * A user or device with its stored presence row, and a copy of the row whose cursor includes its open connections'
 * progress.
 */
export type PendingUser = readonly [recipient: string, stored: PresenceRow, current: PresenceRow]

export class PendingUsers {
  /** Whether the indexes must be rebuilt, because any user's presence row may have changed. */
  #isStale = true
  /** The users and devices that may have needed stored messages when the history writer last ran. */
  readonly #listed = new Set<string>()
  /**
   * All other users and devices, ordered by a lower bound of the log index at which their undelivered messages start.
   */
  readonly #ahead = new DeadlineQueue<string>()
  /**
   * Users and devices, ordered by the start of the backlog that they are not reading. While offline, that is the whole
   * backlog. While online, it is that of the durable subscriptions with their own cursors.
   */
  readonly #unread = new DeadlineQueue<string>()

  constructor(
    private readonly table: Table,
    private readonly policy: OfflinePolicy,
  ) {
    table.onPending = (recipient) => {
      if (recipient === undefined) this.#isStale = true
      else this.#index(recipient)
    }
  }

  /** The oldest backlog of an offline user, or of a durable subscription that is not being read. */
  get oldest(): OldestBacklog {
    this.#refresh()
    return { from: this.#unread.nextMs, recipient: this.#unread.next }
  }

  /** The recipients whose backlog or durable subscriptions start before this index. */
  *before(upTo: LogIndex): Generator<PendingUser> {
    this.#refresh()
    for (const recipient of this.#ahead.takeDue(upTo - 1)) this.#listed.add(recipient)
    for (const recipient of this.#listed) {
      const stored = this.table.row(recipient)!
      const isAbsent = stored.connections.length === 0
      const row = isAbsent ? stored : { ...stored, cursor: this.table.deliveredTo(recipient) }
      const start = this.#startOf(row)
      if (start < upTo) yield [recipient, stored, row]
      else {
        this.#listed.delete(recipient)
        this.#ahead.set(recipient, start)
      }
    }
  }

  #refresh(): void {
    if (!this.#isStale) return
    this.#isStale = false
    for (const [recipient] of this.table.rows()) this.#index(recipient)
  }

  #index(recipient: string): void {
    const row = this.table.row(recipient)
    const start = row === undefined ? Infinity : this.#startOf(row)
    this.#listed.delete(recipient)
    this.#ahead.set(recipient, start)
    this.#unread.set(recipient, row !== undefined && row.connections.length > 0 ? heldStart(row) : start)
  }

  #startOf(row: PresenceRow): LogIndex {
    return Math.min(backlogStart(row, this.policy), durableStart(row))
  }
}
