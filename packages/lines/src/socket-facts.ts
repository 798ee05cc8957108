/** Information about a socket that Node does not expose directly. */
import type { Socket } from 'node:net'
import { isLoopbackHost } from '@jwp/protocol'

/** The original client address of each proxied connection. */
const origins = new WeakMap<object, string>()

/** Records the client address that a proxy has reported. `nameOf` still returns the proxy's own address. */
export function setOrigin(socket: object, host: string): void {
  origins.set(socket, host)
}

/** Whether the connection came with a PROXY protocol header. */
export const hasOrigin = (socket: object): boolean => origins.has(socket)

/** What a client's TLS certificate proves. */
export type PeerCertificate =
  | { readonly name: string; readonly expiresUnixMs: number }
  /**
   * A certificate that identifies no user, for the reason in `flaw`. `isForLogin` is false if it does not count as a
   * login attempt: it is a server's certificate, or client certificates are disabled.
   */
  | { readonly flaw: string; readonly isForLogin: boolean; readonly claimedName?: string | undefined }

const certificates = new WeakMap<object, PeerCertificate>()

export function setCertificate(socket: object, certificate: PeerCertificate | undefined): void {
  if (certificate !== undefined) certificates.set(socket, certificate)
}

/** The peer's certificate, or undefined if it has presented none. */
export const certificateOf = (socket: object): PeerCertificate | undefined => certificates.get(socket)

/** Copies a socket's origin and certificate to `layer`, a TLS or HTTP wrapper of the same connection. */
export function copyOrigin(socket: object, layer: object): void {
  const host = origins.get(socket)
  if (host !== undefined) origins.set(layer, host)
  setCertificate(layer, certificateOf(socket))
}

/**
 * Whether a local program opened the connection. A proxied one never counts, whatever address it reports, or remote
 * clients would inherit the proxy's local trust.
 */
export function isFromThisMachine(socket: Pick<Socket, 'remoteAddress'>): boolean {
  return !origins.has(socket) && isLoopbackHost(socket.remoteAddress ?? '')
}

/** Whether the peer's FIN has arrived, even if earlier bytes are unread. Node exposes that only in private state. */
export function hasSeenEnd(socket: Socket): boolean {
  return (socket as unknown as { _readableState?: { ended?: boolean } })._readableState?.ended === true
}

/** The peer's address in a form that can be dialled. Behind a proxy, the client address that the proxy has reported. */
export function hostOf(socket: Socket): string {
  return (origins.get(socket) ?? socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
}

/** A key for an open connection, equal for a socket and its TLS wrapper. */
export function nameOf(socket: Socket): string {
  return `${socket.remoteAddress ?? ''} ${socket.remotePort ?? ''}`
}

/** The address of this machine by which the other end has reached it. */
export function reachedAtOf(socket: Socket): string {
  return (socket.localAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
}

/** A human-readable reason for a socket error. */
export function fateOf(error: Error): string {
  switch ((error as NodeJS.ErrnoException).code) {
    case 'ECONNRESET':
    case 'EPIPE':
      return 'connection reset by peer'
    case 'ETIMEDOUT':
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return 'peer unreachable'
    default:
      return error.message
  }
}
