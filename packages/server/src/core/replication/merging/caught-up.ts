import { epochNumber, lineageEnd, type Lineage, type LogIndex } from '@jwp/protocol'
import type { Log } from '../log/log.js'

/**
 * Whether this server has applied the log that its root had when it attached. Reaching a later term also counts. The
 * root has then changed, and the new root's log may be shorter than the one that we set out to fetch.
 */
export function hasCaughtUpWith(awaited: Lineage, applied: LogIndex, log: Pick<Log, 'epochAt'>): boolean {
  if (applied === 0) return false
  const isLaterTerm = epochNumber(log.epochAt(applied)!) > epochNumber(awaited.at(-1)![0])
  return isLaterTerm || applied >= lineageEnd(awaited)
}
