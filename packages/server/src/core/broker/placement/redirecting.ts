/** Redirects a client and closes its connection after the pending output. */
import type { Address } from '@jwp/protocol'
import type { Sessions } from '../sessions/sessions.js'
import type { Outbox } from '../../outbox.js'
import type { ClientState } from '../sessions/client-state.js'
import { seenByClient } from './seen-by-client.js'

export interface RedirectingNeeds {
  readonly outbox: Pick<Outbox, 'sendToClient'>
  readonly sessions: Pick<Sessions, 'close'>
}

export function redirect({ outbox, sessions }: RedirectingNeeds, client: ClientState, to: Address): void {
  const { host: hostname, port } = seenByClient(client, to)
  outbox.sendToClient(client.id, {
    command: 'REDIRECT',
    hostname,
    port: client.capabilities.readsNumericPorts ? port : String(port),
  })
  sessions.close(client, { isMoving: true })
}
