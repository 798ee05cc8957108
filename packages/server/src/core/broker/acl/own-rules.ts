/** Tracks local sessions that have their own ACL rules. Without any, subscribers need no individual checks. */
import type { ClientId } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import type { SessionListener } from '../sessions/session-listener.js'

export class OwnRules implements SessionListener {
  readonly #clients = new Set<ClientId>()

  get exist(): boolean {
    return this.#clients.size > 0
  }

  /** Call after a login or renewal. */
  begin({ id, member }: ClientState): void {
    if ((member?.rules?.length ?? 0) > 0) this.#clients.add(id)
    else this.#clients.delete(id)
  }

  clientLeft({ id }: ClientState): void {
    this.#clients.delete(id)
  }
}
