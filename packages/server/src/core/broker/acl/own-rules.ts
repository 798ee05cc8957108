/**
 * Whether sessions here have rules of their own, which came with their logins: if none has, readers need not be judged
 * one by one.
 */
import type { ClientId } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import type { SessionListener } from '../sessions/session-listener.js'

export class OwnRules implements SessionListener {
  readonly #clients = new Set<ClientId>()

  get exist(): boolean {
    return this.#clients.size > 0
  }

  /** It has logged in. */
  begin({ id, member }: ClientState): void {
    if ((member?.rules?.length ?? 0) > 0) this.#clients.add(id)
    else this.#clients.delete(id)
  }

  clientLeft({ id }: ClientState): void {
    this.#clients.delete(id)
  }
}
