/**
 * Chooses the parent among the servers that would accept us: the configured one, or else the nearest former ancestor, or
 * else any other.
 */
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import type { Timers } from '../links/timers.js'
import type { ConfiguredParent } from './configured-parent.js'
import type { PollWindows } from './poll-windows.js'
import type { Candidate, ParentLoss, Poll } from './poll.js'

export interface ParentChoiceNeeds extends Pick<Shared, 'time'> {
  readonly timers: Pick<Timers, 'nearerAncestorMs'>
  readonly configuredParent: Pick<ConfiguredParent, 'in' | 'mayAcceptUs' | 'waitsUntilMs'>
  readonly windows: Pick<PollWindows, 'candidateEndsMs' | 'earlyEndMs' | 'leastEndsMs'>
}

export class ParentChoice {
  constructor(private readonly needs: ParentChoiceNeeds) {}

  /** Undefined if no server would accept us, or a better one may still answer. */
  choose(loss: ParentLoss, poll: Poll): Candidate | undefined {
    const { configuredParent, windows } = this.needs
    const rooted = poll.rooted()
    const preferred = configuredParent.in(poll)
    if (preferred?.answer.is === 'rooted') return preferred
    if (preferred !== undefined && rooted.length > 0) {
      const windowEndsMs = windows.candidateEndsMs(poll, preferred)
      if (configuredParent.mayAcceptUs(preferred, loss.sinceMs, windowEndsMs)) return undefined
    }
    // If the lost parent was the root, join the first server that would accept us. Waiting for a better one would
    // prolong the period in which a second crash can make logs diverge.
    if (rooted.length === 0 || !loss.prefersAncestors) return rooted[0]
    const { ancestor, untilMs } = this.#nearestAncestor(loss, poll)
    return untilMs === undefined ? (ancestor ?? rooted[0]) : undefined
  }

  /** When to choose again, if some server would accept us but none was chosen. */
  waitsUntilMs(loss: ParentLoss, poll: Poll): number | undefined {
    const { configuredParent, windows } = this.needs
    const preferred = configuredParent.in(poll)
    // No other parent is chosen until the wait for the configured parent ends.
    if (preferred?.answer.is === 'dialling' || preferred?.answer.is === 'silent')
      return configuredParent.waitsUntilMs(loss.sinceMs, windows.candidateEndsMs(poll, preferred))
    const endsMs = earliest(windows.leastEndsMs(poll), this.#nearestAncestor(loss, poll).untilMs)
    return earliest(endsMs, windows.earlyEndMs(loss, poll))
  }

  /**
   * Returns the nearest former ancestor that would accept us. If a nearer one may still answer, returns the time until
   * which to wait instead.
   */
  #nearestAncestor({ pathKeys }: ParentLoss, poll: Poll): { ancestor?: Candidate; untilMs?: number } {
    const { time, timers, windows } = this.needs
    const pollEndsMs = windows.leastEndsMs(poll)
    // On a slow link the wait for ancestors may outlast the poll; the poll's end then takes precedence.
    const briefEndsMs = Math.min(pollEndsMs, poll.firstRootedMs! + timers.nearerAncestorMs())
    for (const [k, key] of pathKeys.entries()) {
      const ancestor = poll.all().find((candidate) => candidate.key === key)
      if (ancestor?.answer.is === 'rooted') return { ancestor }
      if (ancestor?.answer.is !== 'dialling' && ancestor?.answer.is !== 'silent') continue
      // Wait longer for an ancestor that has accepted the connection, since it is probably just busy. That does not
      // apply to the parent that we have just lost.
      const untilMs = k > 0 && ancestor.isConnected ? pollEndsMs : briefEndsMs
      if (time.nowMs < untilMs) return { untilMs }
    }
    return {}
  }
}
