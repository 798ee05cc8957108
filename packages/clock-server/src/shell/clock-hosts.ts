/** The addresses on which a clock listens: loopback, unless its settings name another one. */
import { X509Certificate } from 'node:crypto'
import type { TlsIdentity } from '@jwp/lines'
import { isLoopbackHost } from '@jwp/protocol'
import { listenHostsOf, type ListenHosts } from '@jwp/transport/internal'

/**
 * A certificate for a network address counts like advertising that address: it says where servers reach the clock, and
 * only those with a certificate of the same CA get in.
 */
export function clockHostsOf(
  bindHost: string | undefined,
  advertisedHost: string | undefined,
  tls: TlsIdentity | undefined,
): ListenHosts {
  const certified = tls === undefined ? [] : hostsIn(new X509Certificate(tls.cert))
  return listenHostsOf(bindHost, advertisedHost ?? certified.find((host) => !isLoopbackHost(host)))
}

/** Like a TLS client, falls back to the common name. Node writes `::1` in full. */
function hostsIn({ subjectAltName, subject }: X509Certificate): string[] {
  const matches = subjectAltName?.matchAll(/(?:DNS|IP Address):([^,]+)/g) ?? subject.matchAll(/^CN=(.+)$/gm)
  return [...matches].map(([, host]) => (host === '0:0:0:0:0:0:0:1' ? '::1' : host!))
}
