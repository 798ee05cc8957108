/** What a failed dial says about the other end: is the process dead, or is it only out of reach? */
import type { DialFailure } from './dial-attempt.js'
import { tlsFailureInfo, tlsFailureOf, type DialTls, type TlsFailure } from './tls.js'

export interface DialTarget {
  /** A name, or an address with or without brackets. */
  readonly host: string
  /** TCP port, 1 to 65535. */
  readonly port: number
  /** The local address to connect from (default: any). Only target addresses of the same family are tried. */
  readonly from?: string | undefined
  /** TLS settings, or undefined for plain TCP. */
  readonly tls?: DialTls | undefined
  /** With TLS: the application protocol to announce (ALPN). The peer need not select it. */
  readonly protocol?: string | undefined
  /** How long to wait for a look-up of the host if its last addresses are known. Default: 1 s. */
  readonly lookupWaitMs?: number | undefined
}

/** The local address and TLS settings that a process uses for all outgoing connections. */
export type DialIdentity = Pick<DialTarget, 'from' | 'tls'>

/** Errors meaning that this machine cannot use the address family. They say nothing about the peer. */
const noSuchFamily = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT']

/** A host may have several addresses. The process counts as dead only if all usable ones refuse the connection. */
export function failureOf(error: Error | undefined): DialFailure {
  const relevant = codesOf(error).filter((code) => !noSuchFamily.includes(code))
  return relevant.length > 0 && relevant.every((code) => code === 'ECONNREFUSED') ? 'refused' : 'unreachable'
}

export const tlsFailureIn = (error: Error | undefined): TlsFailure | undefined =>
  tlsFailureOf(codesOf(error)[0] ?? '')

export function failureInfo({ host, port }: DialTarget, error: Error | undefined): string {
  const codes = codesOf(error)
  const address = `${host}:${port}`
  if (failureOf(error) === 'refused') return `nothing is listening at ${address}`
  if (codes.includes('ENOTFOUND') || codes.includes('EAI_AGAIN')) return `there is no host called ${host}`
  if (codes.includes('EHOSTUNREACH') || codes.includes('ENETUNREACH')) return `no route to ${address}`
  const tlsInfo = error === undefined ? undefined : tlsFailureInfo(codes[0] ?? '', error.message)
  if (tlsFailureIn(error) === 'handshake') return `${tlsInfo} with ${address}`
  if (tlsInfo !== undefined) return `${address} cannot be trusted: ${tlsInfo}`
  if (codes.includes('ETIMEDOUT') || error === undefined || error.message === '')
    return `${address} does not answer`
  return `${address}: ${error.message}`
}

/** Why the host or port is invalid, or undefined if both are valid. */
export function flawOf({ host, port }: DialTarget): string | undefined {
  if (host === '' || host.length > 255 || /[\s\u0000-\u001f]/.test(host))
    return `${JSON.stringify(host)} is not a host`
  if (!Number.isInteger(port) || port < 1 || port > 65_535) return `${port} is not a port`
  return undefined
}

function codesOf(error: Error | undefined): string[] {
  if (error === undefined) return []
  const all = error instanceof AggregateError ? (error.errors as Error[]) : [error]
  return all.map((each) => (each as NodeJS.ErrnoException).code ?? '')
}
