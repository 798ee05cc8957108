/** What Node's sockets know and do not say plainly. */
import type { Socket } from 'node:net'
import { isLoopbackHost } from '@jwp/protocol'

/** Whom a proxy has named, of connections that it passes on. */
const origins = new WeakMap<object, string>()

/** A proxy passes this connection on for whoever has this address. What its own address is, `nameOf` still tells. */
export function setOrigin(socket: object, host: string): void {
  origins.set(socket, host)
}

/** It came with a PROXY protocol header. */
export const hasOrigin = (socket: object): boolean => origins.has(socket)

/** What a client's TLS certificate proves. */
export type PeerCertificate =
  | { readonly name: string; readonly expiresUnixMs: number }
  /** `isForLogin` is false for a server's certificate, and where no client certificates are accepted. */
  | { readonly flaw: string; readonly isForLogin: boolean; readonly claimedName?: string | undefined }

const certificates = new WeakMap<object, PeerCertificate>()

export function setCertificate(socket: object, certificate: PeerCertificate | undefined): void {
  if (certificate !== undefined) certificates.set(socket, certificate)
}

/** Undefined: the peer has presented none. */
export const certificateOf = (socket: object): PeerCertificate | undefined => certificates.get(socket)

/** `layer` is the same connection: what TLS or HTTP makes of a socket. */
export function copyOrigin(socket: object, layer: object): void {
  const host = origins.get(socket)
  if (host !== undefined) origins.set(layer, host)
  setCertificate(layer, certificateOf(socket))
}

/**
 * Only a program of this machine can have opened it. One that a proxy passes on never counts, whomever the proxy
 * names: it would let others borrow its own place here.
 */
export function isFromThisMachine(socket: Pick<Socket, 'remoteAddress'>): boolean {
  return !origins.has(socket) && isLoopbackHost(socket.remoteAddress ?? '')
}

/** The end has come, whether or not all bytes before it were read. Node tells the second only with its private state. */
export function hasSeenEnd(socket: Socket): boolean {
  return (socket as unknown as { _readableState?: { ended?: boolean } })._readableState?.ended === true
}

/** The other end's address, in the form in which it can be dialled; behind a proxy, that of whom it has named. */
export function hostOf(socket: Socket): string {
  return (origins.get(socket) ?? socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
}

/** The same for a socket and for what TLS makes of it, while it is open. */
export function nameOf(socket: Socket): string {
  return `${socket.remoteAddress ?? ''} ${socket.remotePort ?? ''}`
}

/** The address of this machine by which the other end has reached it. */
export function reachedAtOf(socket: Socket): string {
  return (socket.localAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
}

/** What became of a connection, for people. */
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
