/**
 * The available mode's election; strict mode's is `strict/takeover.ts`. It decides what an orphan does after a poll has
 * found no root: defer to a server with a better log position, become root, or poll again.
 *
 * Acting on stale or partial answers would briefly yield two roots. So an heir (an in-sync child of the lost root)
 * becomes root only when every other heir has answered or is dead, and no server that accepted its connection has yet
 * to answer. Other servers wait for a grace period, which is long enough for an heir to go first.
 */
import type { Position } from '@jwp/protocol'
import { fingerprintOf, type Candidate, type ParentLoss } from './poll.js'
import { isBetterPosition } from './position.js'

export interface ElectionFacts extends Pick<ParentLoss, 'heirKeys' | 'pathKeys' | 'wasHeir'> {
  readonly candidates: readonly Candidate[]
  readonly own: Position
  /** How long we have been an orphan. */
  readonly ageMs: number
  readonly graceMs: number
  /** How much longer a server with an empty log waits before becoming root. */
  readonly freshAloneMs: number
  /**
   * This server has never been in a tree and its configured parent is running, so it should wait for that parent
   * instead of becoming root.
   */
  readonly isExpectedElsewhere: boolean
}

export type Verdict =
  | { readonly is: 'wait'; readonly why: string }
  /** Become root if the next poll has the same result. */
  | { readonly is: 'take-over'; readonly fingerprint: string; readonly allGone: boolean }

export function judgePoll(facts: ElectionFacts): Verdict {
  const { candidates, own, wasHeir, pathKeys, heirKeys, ageMs, graceMs, freshAloneMs } = facts
  for (const { answer, key } of candidates) {
    if (answer.is === 'orphan' && isBetterPosition(answer.position, own))
      return { is: 'wait', why: `${key} has a better position` }
  }
  const allGone = candidates.every(({ answer }) => answer.is === 'gone')
  const blocksTakeover = ({ answer }: Candidate): boolean => answer.is === 'silent' || answer.is === 'busy'

  if (wasHeir) {
    const lostRoot = pathKeys.at(-1)
    const heirsKnown = candidates.every(({ key, answer }) => !heirKeys.includes(key) || isResolved(answer.is))
    const noneBlocks = !candidates.some(
      (candidate) => candidate.key !== lostRoot && blocksTakeover(candidate),
    )
    if (heirsKnown && noneBlocks) {
      const near = candidates.filter(({ key }) => heirKeys.includes(key) || pathKeys.includes(key))
      return { is: 'take-over', fingerprint: `heirs ${fingerprintOf(near)}`, allGone }
    }
  }

  if (facts.isExpectedElsewhere) return { is: 'wait', why: 'the server to join (-rp) accepts connections' }

  // If this server has restarted, or its parent has ended, their clients are reconnecting to the others. A server whose
  // host has accepted the connection is then probably just busy. An empty server waits longer anyway.
  const isParentSilent = candidates.some(({ key, answer }) => key === pathKeys[0] && !isResolved(answer.is))
  const isQueued = ({ isConnected, answer }: Candidate): boolean =>
    !isParentSilent && freshAloneMs === 0 && isConnected && answer.is === 'dialling'
  const othersBlock = candidates.some(
    (candidate) => isQueued(candidate) || (!pathKeys.includes(candidate.key) && blocksTakeover(candidate)),
  )
  const waitMs = graceMs * (othersBlock ? 3 : 1) + freshAloneMs
  if (ageMs > waitMs) return { is: 'take-over', fingerprint: `all ${fingerprintOf(candidates)}`, allGone }
  return { is: 'wait', why: 'some known servers have not answered' }
}

function isResolved(is: Candidate['answer']['is']): boolean {
  return is !== 'dialling' && is !== 'silent' && is !== 'unreachable'
}
