/**
 * Evaluates a finished poll: an orphan defers to one with a better position, takes over, or keeps polling.
 *
 * Taking over on stale or partial answers would briefly yield two roots. So an heir (an in-sync child of the lost root)
 * takes over only when every heir has answered or is dead and no server is connected but silent. Other orphans wait for
 * a grace period that outlasts any such takeover.
 */
import type { Position } from '@jwp/protocol'
import { isBetterPosition } from './position.js'
import { fingerprintOf, type Candidate } from './parent-poll.js'

export interface ElectionFacts {
  readonly candidates: readonly Candidate[]
  readonly own: Position
  /** This server was an in-sync child of the lost root, and so may succeed it. */
  readonly wasHeir: boolean
  /** The `host:port` of each ancestor when the parent was lost, nearest first. */
  readonly pathKeys: readonly string[]
  /** The `host:port` of each of the root's possible successors when the parent was lost. */
  readonly heirKeys: readonly string[]
  /** How long we have been an orphan. */
  readonly ageMs: number
  readonly graceMs: number
  /** Extra delay for a server with an empty log. */
  readonly freshAloneMs: number
  /** A parent is configured, this server has never been in a tree, and a server is at that address. */
  readonly isExpectedElsewhere: boolean
}

export type Verdict =
  | { readonly is: 'wait'; readonly why: string }
  /** Become root if the next poll has the same result. */
  | { readonly is: 'take-over'; readonly picture: string; readonly allGone: boolean }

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
      return { is: 'take-over', picture: `heirs ${fingerprintOf(near)}`, allGone }
    }
  }

  if (facts.isExpectedElsewhere) return { is: 'wait', why: 'the server to join (-rp) accepts connections' }

  const othersBlock = candidates.some(
    (candidate) => !pathKeys.includes(candidate.key) && blocksTakeover(candidate),
  )
  const waitMs = graceMs * (othersBlock ? 3 : 1) + freshAloneMs
  if (ageMs > waitMs) return { is: 'take-over', picture: `all ${fingerprintOf(candidates)}`, allGone }
  return { is: 'wait', why: 'some known servers have not answered' }
}

function isResolved(is: Candidate['answer']['is']): boolean {
  return is !== 'dialling' && is !== 'silent' && is !== 'unreachable'
}
