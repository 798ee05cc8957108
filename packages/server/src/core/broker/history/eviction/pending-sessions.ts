/**
 * Tracks which MQTT sessions still need the history. Each step of the history writer visits only those that have
 * changed.
 */
import type { LogIndex } from '@jwp/protocol'
import { DeadlineQueue } from '../../../base/deadline-queue.js'
import type { PersistentSessions } from '../../mqtt-sessions/persistent-sessions.js'
import type { PendingFilters } from './pending-filters.js'

type Table = Pick<PersistentSessions, 'all' | 'get' | 'markOf' | 'onPending' | 'pendingOf' | 'sessions'>

export class PendingSessions {
  /** The sessions that have changed since the last update, or undefined if any may have. */
  #changed: Set<string> | undefined
  readonly #listed = new Set<string>()
  /**
   * The sessions whose undelivered messages are all still in the log, by delivery position. Excludes those that share
   * their server's delivery position.
   */
  #ahead = new DeadlineQueue<string>()
  /**
   * A server logs one acknowledged position for all its up-to-date MQTT sessions. This string lists the positions that
   * lie before the end of the history, whose sessions need stored messages. When it changes, all sessions are
   * rechecked.
   */
  #passed = ''
  #upTo: LogIndex = 0

  constructor(
    private readonly table: Table,
    private readonly filters: Pick<PendingFilters, 'set'>,
  ) {
    table.onPending = (key) => {
      // Bound the set, since nothing drains it while no messages are being stored.
      if (this.#changed !== undefined && this.#changed.add(key).size > 2 * table.sessions.size + 1_024)
        this.#changed = undefined
    }
  }

  /** Lists the filters of the sessions that may wait for messages up to this index. */
  update(upTo: LogIndex): void {
    for (const key of this.#takeChanged(upTo)) this.#visit(key, upTo)
    for (const key of this.#ahead.takeDue(upTo - 1)) this.#visit(key, upTo)
  }

  #takeChanged(upTo: LogIndex): Iterable<string> {
    const passed = this.table
      .all('', 'm')
      .filter(([, watermark]) => watermark < upTo)
      .join()
    const changed = passed === this.#passed ? this.#changed : undefined
    const hasReceded = upTo < this.#upTo
    this.#changed = new Set()
    this.#passed = passed
    this.#upTo = upTo
    if (changed !== undefined) return hasReceded ? new Set([...changed, ...this.#listed]) : changed
    this.#ahead = new DeadlineQueue()
    return new Set([...this.#listed, ...this.table.sessions.keys()])
  }

  #visit(key: string, upTo: LogIndex): void {
    const { table } = this
    const mark = table.markOf(key)
    const waits = mark < upTo
    const isCovered = table.get(key, 'p')?.follows === true && this.#passed === ''
    this.#ahead.set(key, waits || isCovered ? Infinity : mark)
    if (waits) this.#listed.add(key)
    else if (!this.#listed.delete(key)) return
    this.filters.set(`session ${key}`, waits ? table.pendingOf(key) : [])
  }
}
