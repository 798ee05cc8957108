/**
 * The wills that wait for the will grace period, because their server has ended a healthy connection in order to send
 * its client elsewhere. Such a server logs the end without publishing the will. The client's next connection withdraws
 * the will, or else the root publishes it.
 *
 * Each server derives this from the entries that it applies. It is not replicated, so it needs no feature level.
 */
import type { DisconnectReason } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { SessionRow, WillRow } from './rows.js'

const reasonsToMove: ReadonlySet<string | undefined> = new Set<DisconnectReason>([
  'server-shutdown',
  'server-unavailable',
])

/** Whether a connection that ends for this reason was healthy, so that its client is expected at another server. */
export const isSentAway = (reason: string | undefined): boolean => reasonsToMove.has(reason)

export class WillGraces {
  /** When each grace period began, or `none`. Rows are immutable, so a truncation restores their earlier state. */
  readonly #sinceMs = new WeakMap<WillRow, number | 'none'>()
  #latestMs = -Infinity

  constructor(
    private readonly needs: Pick<Shared, 'options' | 'time'>,
    private readonly sessionOf: (key: string) => SessionRow | undefined,
  ) {}

  /** False if no will is within its grace period. */
  get mayAnyRun(): boolean {
    return this.needs.time.nowMs < this.#latestMs + this.needs.options.timing.willGraceMs
  }

  /**
   * Call when the end of a will's connection is applied. The grace period begins now, not at the entry's timestamp:
   * no client could return while the cluster was unable to commit that entry.
   */
  ended(will: WillRow, reason: string | undefined): void {
    this.#note(will, isSentAway(reason))
  }

  /** Call before the row of a will is replaced, and before its session's row is. */
  replaced(key: string, stamp: number, will: WillRow, by: WillRow): void {
    this.#sinceMs.set(by, this.sinceMs(key, stamp, will) ?? 'none')
  }

  /** When the grace period of this will began. Undefined if it has none. */
  sinceMs(key: string, stamp: number, will: WillRow): number | undefined {
    if (will.dueAt === undefined) return undefined
    if (!this.#sinceMs.has(will)) {
      // The row is from a snapshot or the disk. A clean session has left no reason, but after almost any other end its
      // will would have been published already.
      const row = this.sessionOf(key)
      this.#note(will, row?.stamp === stamp ? isSentAway(row.reason) : will.delayMs === 0)
    }
    const sinceMs = this.#sinceMs.get(will)
    return sinceMs === 'none' ? undefined : sinceMs
  }

  /** When the grace period of this will ends; -Infinity if it has none. */
  endsMs(key: string, stamp: number, will: WillRow): number {
    const sinceMs = this.sinceMs(key, stamp, will)
    return sinceMs === undefined ? -Infinity : sinceMs + this.needs.options.timing.willGraceMs
  }

  #note(will: WillRow, hasGrace: boolean): void {
    const { nowMs } = this.needs.time
    this.#sinceMs.set(will, hasGrace ? nowMs : 'none')
    if (hasGrace) this.#latestMs = nowMs
  }
}
