/**
 * A named user or one of its devices. It registers once, and then connects and disconnects as planned, each time as a
 * new process (a visit).
 */
import type { UserPlan, VisitPlan } from '../plan/world-plan.js'
import type { WorldParts } from '../world-parts.js'
import type { Account } from './account.js'
import type { LibraryClient } from './library-client.js'
import type { VisitClient } from './visit-client.js'

/** The retry interval for a connect or disconnect that must wait for the registration. */
const lookAgainMs = 200

export type UserVisit = VisitClient | LibraryClient

export type StartVisit = (user: User, plan: VisitPlan, name: string) => UserVisit

export class User {
  readonly account: Account
  readonly plan: UserPlan
  readonly visits: UserVisit[] = []
  readonly #parts: WorldParts
  readonly #start: StartVisit
  /** The durable subscriptions that the device wants, or undefined if it uses none. */
  readonly durable: Set<string> | undefined
  #isHarmOver = false

  constructor(parts: WorldParts, plan: UserPlan, account: Account, start: StartVisit) {
    this.account = account
    this.plan = plan
    this.#parts = parts
    this.#start = start
    const { durable } = plan
    this.durable = durable === undefined ? undefined : new Set(durable.filters)
    if (durable?.ends !== undefined) {
      const { atMs, filter } = durable.ends
      parts.queue.after(atMs, () => this.#unsubscribe(filter))
    }
    for (const [k, visit] of plan.visits.entries())
      parts.queue.after(visit.startAtMs, () => this.#comeWhenRegistered(visit, k))
  }

  /** Ends the fault phase: from now on the user neither connects nor disconnects. */
  settle(): void {
    this.#isHarmOver = true
  }

  #comeWhenRegistered(visit: VisitPlan, k: number): void {
    if (this.#isHarmOver) return
    // One process at a time registers the user.
    if (this.account.state !== 'owned' && this.account.processes.some((other) => other.isAlive)) {
      this.#parts.queue.after(lookAgainMs, () => this.#comeWhenRegistered(visit, k))
      return
    }
    const client = this.#start(this, visit, `${this.plan.name}.${k}`)
    this.visits.push(client)
    this.account.processes.push(client)
    if (visit.staysMs !== undefined) this.#parts.queue.after(visit.staysMs, () => this.#go(client, visit))
  }

  /** If the device is offline, its next process unsubscribes. */
  #unsubscribe(filter: string): void {
    this.durable!.delete(filter)
    for (const visit of this.visits) if (visit.isAlive) visit.unsubscribe(filter)
  }

  #go(client: UserVisit, visit: VisitPlan): void {
    if (this.#isHarmOver || !client.isAlive) return
    if (this.account.state !== 'owned') {
      this.#parts.queue.after(lookAgainMs, () => this.#go(client, visit))
      return
    }
    if (visit.ends === 'logout') client.logOut()
    else client.crash()
  }
}
