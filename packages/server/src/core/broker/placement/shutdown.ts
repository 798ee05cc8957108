/** Redirects all clients during a graceful shutdown, as soon as their targets are known. */
import type { Capacity } from './capacity.js'
import { redirect } from './redirecting.js'
import type { DrainTargets } from './drain-targets.js'
import type { TableParts } from '../persistent/parts.js'

export interface ShutdownNeeds extends TableParts {
  readonly capacity: Pick<Capacity, 'close'>
  readonly drainTargets: Pick<DrainTargets, 'ask' | 'isKnown' | 'isStale' | 'take' | 'nextDeadlineMs'>
  readonly sessionOperations: { readonly hasPending: boolean }
  readonly groupOperations: { readonly hasPending: boolean }
}

export class Shutdown {
  #hasClients = false
  /** It asks again only once, so that the shutdown ends. */
  #hasAskedAgain = false

  constructor(private readonly needs: ShutdownNeeds) {}

  /** Some clients' final offsets are not published yet. */
  get isPublishing(): boolean {
    const { tracker, sessionOperations, groupOperations } = this.needs
    return tracker.isAnyEnding || sessionOperations.hasPending || groupOperations.hasPending
  }

  begin(): void {
    const { capacity, sessions, drainTargets } = this.needs
    capacity.close()
    for (const client of [...sessions.all()]) if (client.member === undefined) sessions.close(client)
    drainTargets.ask(sessions.count)
    this.#hasClients = true
  }

  /** @returns whether all clients are gone */
  advance(): boolean {
    const { sessions, drainTargets } = this.needs
    if (this.#hasClients && drainTargets.isStale && !this.#hasAskedAgain) {
      this.#hasAskedAgain = true
      drainTargets.ask(sessions.count)
    }
    if (!this.#hasClients || !drainTargets.isKnown) return !this.#hasClients
    this.#hasClients = false
    const take = drainTargets.take()
    for (const client of [...sessions.all()]) {
      const target = client.member === undefined || drainTargets.isStale ? undefined : take()
      if (target !== undefined) redirect(this.needs, client, target)
      else sessions.close(client)
    }
    return true
  }

  nextDeadlineMs(): number | undefined {
    return this.#hasClients ? this.needs.drainTargets.nextDeadlineMs() : undefined
  }
}
