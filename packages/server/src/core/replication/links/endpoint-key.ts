/** Map key for an address; an endpoint identifies at most one server. */
import type { Endpoint } from '@jwp/protocol'

export function endpointKey({ host, port }: Pick<Endpoint, 'port'> & { readonly host: string }): string {
  return `${host}:${port}`
}
