/**
 * Reports to the operator the undelivered messages that are dropped by a purge, or because their subscriber has
 * expired.
 */
import { filterCovers, filtersOverlap, isDeadLetterTopic, type LogIndex } from '@jwp/protocol'
import type { LossCause } from '../common/loss-ledger.js'
import { durableCursors } from '../durable/rows.js'
import type { HistoryParts } from './parts.js'
import type { RulesNeeds } from './storage/parts.js'

type Cursor = readonly [filter: string, after: LogIndex, ...unknown[]]

/**
 * If a purge affects more subscriptions than this, the dropped messages are counted by the purge's filter, not by the
 * subscriptions' filters.
 */
const maxCounted = 16

export class DroppedBacklogs {
  constructor(private readonly needs: HistoryParts & RulesNeeds) {}

  /** Counts the backlogs of subscriptions that end because their subscriber has been offline for `--backlog-age`. */
  expire(cursors: Iterable<Cursor>): void {
    for (const cursor of cursors) this.#record('backlog-age', [cursor])
  }

  /**
   * Records the undelivered messages that a purge will drop. Call before the purge is applied. Connected devices and
   * MQTT sessions are not counted, since their logged cursors lag behind delivery.
   */
  purge(purged: string): void {
    const { groups, persistent, presence } = this.needs
    const cursors: Cursor[] = [...groups.pending(Infinity)].filter(([filter]) => !isDeadLetterTopic(filter))
    for (const [key, { endedAt }] of persistent.sessions)
      if (endedAt !== undefined) for (const cursor of persistent.pendingOf(key)) cursors.push(cursor)
    for (const [, row] of presence.rows())
      if (row.connections.length === 0) cursors.push(...durableCursors(row))
    const hit = cursors.filter(([filter]) => filtersOverlap(filter, purged))
    const isNarrower = hit.length <= maxCounted && hit.every(([filter]) => filterCovers(purged, filter))
    this.#record('purge', isNarrower ? hit : hit.map(([, after]) => [purged, after]))
  }

  #record(cause: LossCause, cursors: readonly Cursor[]): void {
    const filters = [...new Set(cursors.map(([filter]) => filter))]
    if (filters.length === 0) return
    const start = cursors.reduce((lowest, [, after]) => Math.min(lowest, after), Infinity)
    const { count } = this.needs.openReader({ filters, broadcasts: false, start, end: Infinity }).count()
    this.needs.lossLedger.record({ kind: 'pending', cause, count, name: filters[0] })
  }
}
