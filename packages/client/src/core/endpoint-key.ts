import { isLocalhost, type Endpoint } from '@jwp/protocol'

/** One machine has several names for itself. */
export function endpointKey({ hostname, port, url }: Endpoint): string {
  return url ?? `${isLocalhost(hostname) ? 'localhost' : hostname.toLowerCase()} ${port}`
}
