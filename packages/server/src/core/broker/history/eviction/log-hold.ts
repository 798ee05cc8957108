/** How long offline subscribers keep entries in the log, where a purge cannot erase them. */
import type { LogIndex } from '@jwp/protocol'
import { backlogRanges, type OldestBacklog } from '../../durable/backlog.js'
import type { TableParts } from '../../mqtt-sessions/parts.js'
import type { Purges } from '../../retention/purges.js'
import type { Archiver } from '../archiver.js'
import { quotasOf } from './rules.js'

export interface LogHoldNeeds extends Pick<TableParts, 'log' | 'options' | 'presence'> {
  readonly purges: Pick<Purges, 'rows'>
  readonly archiver: Pick<Archiver, 'capacity' | 'oldestBacklog'>
}

/**
 * After a purge, backlogs move from the log to the archive early only if the log fits in this share of the archive's
 * capacity.
 */
const releasedShare = 1 / 4

/**
 * The oldest backlog for which the log must keep its entries. Purged messages can be erased only once they leave the
 * log, so entries up to the last purge are released, unless the archive might be unable to keep every backlog in full.
 */
export function logHold(needs: LogHoldNeeds): OldestBacklog {
  const { archiver, log, purges } = needs
  const oldest = archiver.oldestBacklog
  let purge = 0
  for (const { index } of purges.rows.values()) purge = Math.max(purge, index)
  const isHeld = purge > Math.max(log.base, oldest.from)
  return isHeld && fitsHistory(needs, purge) ? { ...oldest, from: purge } : oldest
}

function fitsHistory({ archiver, log, options, presence }: LogHoldNeeds, upTo: LogIndex): boolean {
  const { shareBytes, backlogBytes } = quotasOf(options.limits)
  if (log.bytes > Math.min(backlogBytes, archiver.capacity * releasedShare)) return false
  if (log.bytes <= shareBytes) return true
  // The log exceeds `shareBytes`, the archive's quota for a user's backlog outside durable subscriptions. An offline
  // user with messages in this range might therefore lose some.
  for (const [, row] of presence.rows())
    for (const [from, to] of row.connections.length > 0 ? [] : backlogRanges(row, options.limits.offline)) {
      const [low, high] = [Math.max(from, log.base), Math.min(to, upTo)]
      if (low < high && log.activitiesBetween(low, high) > 0) return false
    }
  return true
}
