/**
 * The clean sessions whose connection failed during a failover, before their clients could finish resending. The end of
 * a clean session deletes its row, which had noted that resends are expected. The next connection must restore that
 * note, or a failed server's copies of those messages would be delivered when it restarts, after newer ones.
 *
 * Each server derives this from the entries that it applies. It is not replicated, so it needs no feature level.
 */
import type { Timestamp } from '@jwp/protocol'
import type { OperationOf, SessionRow } from './rows.js'

/** At about 100 bytes each. Most sessions leave the set within a second, when their clients try another server. */
const maxSessions = 20_000

export class InterruptedResends {
  readonly #keys = new Set<string>()

  /** Call when `end` ends the connection of this row. */
  ended({ key, expiryMs, isUnanswered, reason }: OperationOf<'end'>, row: SessionRow, at: Timestamp): void {
    const hasFailed = isUnanswered === true || reason === 'server-unavailable'
    if (!hasFailed) this.#keys.delete(key)
    else if (expiryMs === 0 && at < (row.resendsUntil ?? 0) && this.#keys.add(key).size > maxSessions)
      this.#keys.delete(this.#keys.values().next().value!)
  }

  /** Forgets the session. @returns whether its resends had been interrupted */
  take(key: string): boolean {
    return this.#keys.delete(key)
  }
}
