/**
 * Decides who is shown the public certificate. Everyone else is shown the cluster's, among them health checks, and the
 * servers and commands of releases that do not announce themselves.
 */
import type { X509Certificate } from 'node:crypto'
import { isIP, type Socket } from 'node:net'
import { hostOf, reachedAtOf, type TlsIdentity } from '@jwp/lines'
import { offers, serverNameIn } from './client-hello.js'
import { linkProtocol } from './handshake-queue.js'

/** A certificate for clients, followed by any intermediate CAs, and its key. Its CA is trusted for nothing. */
export type PublicIdentity = Pick<TlsIdentity, 'cert' | 'key'>

/** Whether the certificate is valid for this host name or IP address. */
export function coversHost(certificate: X509Certificate, host: string): boolean {
  try {
    const name = host.replace(/(?<=.)\.$/, '')
    return (isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name)) !== undefined
  } catch {
    // OpenSSL rejects some addresses that Node accepts, such as those with a zone.
    return false
  }
}

/** @param clientPort a port that servers never dial */
export function isShownPublic(
  certificate: X509Certificate,
  socket: Socket,
  hello: Buffer,
  clientPort: number | undefined,
): boolean {
  if (offers(hello, linkProtocol)) return false
  const name = serverNameIn(hello)
  if (name !== undefined) return coversHost(certificate, name)
  // No name comes from a client that has dialled an IP address, and from some small TLS libraries.
  const reachedAt = reachedAtOf(socket)
  // The socket has been reset.
  if (reachedAt === '') return false
  return socket.localPort === clientPort || isRelayed(socket) || coversHost(certificate, reachedAt)
}

/** A proxy's own health check has a PROXY protocol header too, but names no other address in it. */
const isRelayed = (socket: Socket): boolean =>
  ![hostOf(socket), `::ffff:${hostOf(socket)}`].includes(socket.remoteAddress ?? hostOf(socket))
