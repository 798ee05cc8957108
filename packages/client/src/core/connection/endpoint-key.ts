import { isLocalhost, type Endpoint } from '@jwp/protocol'

/** A key that identifies a server, treating all names of localhost as equal. */
export function endpointKey({ hostname, port, url }: Endpoint): string {
  return url ?? `${isLocalhost(hostname) ? 'localhost' : hostname.toLowerCase()} ${port}`
}
