import { epochNumber, lineageEnd, type Lineage } from '@jwp/protocol'
import type { TreeParts } from '../parts.js'

/**
 * Whether this server has applied the log that its root had when it attached. Reaching a later term also counts. The
 * root has then changed, and the new root's log may be shorter than the one that we set out to fetch.
 */
export function hasCaughtUpWith(
  awaited: Lineage,
  { commit, log }: Pick<TreeParts, 'commit' | 'log'>,
): boolean {
  if (commit.applied === 0) return false
  const isLaterTerm = epochNumber(log.epochAt(commit.applied)!) > epochNumber(awaited.at(-1)![0])
  return isLaterTerm || commit.applied >= lineageEnd(awaited)
}
