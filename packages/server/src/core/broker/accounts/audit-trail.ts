/**
 * What operators have changed, when, and who: a table that is a function of the applied log, and outlives the log that is
 * kept. Only the newest changes are remembered.
 */
import { maxAuditRows, type AuditRow, type LogEntry, type LogIndex, type Platform } from '@jwp/protocol'
import { operatorDeedIn } from '../../replication/log/entry-words.js'
import type { LogProjection, Restart } from '../../replication/log/log-projection.js'

export interface AuditTrailNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
}

export class AuditTrail implements LogProjection {
  readonly #needs: AuditTrailNeeds
  /** In the order of the log. What may still be cut is kept beyond the limit. */
  #rows: readonly AuditRow[] = []

  constructor(needs: AuditTrailNeeds) {
    this.#needs = needs
  }

  /** As it was at `index`. */
  rowsAt(index: LogIndex): readonly AuditRow[] {
    return this.#rows.filter((row) => row.index <= index).slice(-maxAuditRows)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const deed = operatorDeedIn(entry, this.#needs.platform)
    if (deed !== undefined) this.#rows = [...this.#rows, { index, timestamp: entry.timestamp, ...deed }]
  }

  cutTo(end: LogIndex): void {
    if ((this.#rows.at(-1)?.index ?? 0) > end) this.#rows = this.#rows.filter(({ index }) => index <= end)
  }

  settle(settled: LogIndex): void {
    const spare = this.#rows.length - maxAuditRows
    if (spare > 0 && this.#rows[spare - 1]!.index <= settled) this.#rows = this.#rows.slice(spare)
  }

  restart({ base: { audit = [] } }: Restart): void {
    this.#rows = audit
  }

  endRestart(): void {
    // The table is whole already.
  }
}
