/** Redirects all clients during a graceful shutdown, as soon as their targets are known. */
import type { Address } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import { closeInSteps } from '../sessions/close-in-steps.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Capacity } from './capacity.js'
import { redirect, type RedirectingNeeds } from './redirecting.js'
import type { DrainTargets } from './drain-targets.js'

export type ShutdownNeeds = Pick<Shared, 'time' | 'turnBudget'> &
  RedirectingNeeds & {
    readonly sessions: Pick<Sessions, 'all' | 'close' | 'count'>
    readonly tracker: Pick<PresenceTracker, 'isAnyEnding'>
    readonly capacity: Pick<Capacity, 'close'>
    readonly drainTargets: Pick<DrainTargets, 'ask' | 'isKnown' | 'isStale' | 'take' | 'nextDeadlineMs'>
    readonly sessionOperations: { readonly hasPending: boolean }
    readonly groupOperations: { readonly hasPending: boolean }
  }

interface Closing {
  readonly sinceMs: number
  /** The server for the next client, if there is one. */
  readonly take: () => Address | undefined
}

export class Shutdown {
  closingMs = 0
  #closing: Closing | undefined
  #hasClients = false
  /**
   * After a process stall, other servers are asked again to take our clients. That is done only once, so that the
   * shutdown terminates.
   */
  #hasAskedAgain = false

  constructor(private readonly needs: ShutdownNeeds) {}

  /** Some clients' final offsets are not published yet. */
  get isPublishing(): boolean {
    const { tracker, sessionOperations, groupOperations } = this.needs
    return tracker.isAnyEnding || sessionOperations.hasPending || groupOperations.hasPending
  }

  begin(): void {
    const { capacity, sessions, drainTargets, turnBudget } = this.needs
    capacity.close()
    const strangers = [...sessions.all()].filter(({ member }) => member === undefined)
    const loggedIn = sessions.count - strangers.length
    // `advance` closes those that are left.
    closeInSteps(turnBudget, strangers, (client) => sessions.close(client))
    drainTargets.ask(loggedIn)
    this.#hasClients = true
  }

  /** @returns whether all clients are gone */
  advance(): boolean {
    const { sessions, time, turnBudget } = this.needs
    if (!this.#hasClients) return true
    this.#closing ??= this.#beginClosing()
    if (this.#closing === undefined) return false
    this.closingMs = time.nowMs - this.#closing.sinceMs
    const { take } = this.#closing
    this.#hasClients = !closeInSteps(turnBudget, sessions.all(), (client) => {
      const target = client.member === undefined ? undefined : take()
      if (target !== undefined) redirect(this.needs, client, target)
      else sessions.close(client, { reason: 'server-shutdown' })
    })
    return !this.#hasClients
  }

  nextDeadlineMs(): number | undefined {
    if (!this.#hasClients) return undefined
    return this.#closing === undefined ? this.needs.drainTargets.nextDeadlineMs() : this.needs.time.nowMs
  }

  /** Picks the targets for the clients, or returns undefined while other servers have yet to answer. */
  #beginClosing(): Closing | undefined {
    const { sessions, drainTargets, time } = this.needs
    if (drainTargets.isStale && !this.#hasAskedAgain) {
      this.#hasAskedAgain = true
      drainTargets.ask(sessions.count)
    }
    if (!drainTargets.isKnown) return undefined
    const take = drainTargets.take()
    return { sinceMs: time.nowMs, take: drainTargets.isStale ? () => undefined : take }
  }
}
