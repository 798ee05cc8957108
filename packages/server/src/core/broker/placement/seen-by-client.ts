/** For a remote client, replaces a loopback host with the address at which it reached this server. */
import { isLoopbackHost, type Address } from '@jwp/protocol'
import type { ClientState } from '../common/client-state.js'

export function seenByClient({ reachedAt }: Pick<ClientState, 'reachedAt'>, address: Address): Address {
  return reachedAt !== undefined && isLoopbackHost(address.host) ? { ...address, host: reachedAt } : address
}
