/** Restricts HTTP paths to programs of this machine, and to requests with the token. */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { isFromThisMachine } from '@jwp/lines'
import { isLoopbackHost } from '@jwp/protocol'

export interface HttpAccessOptions {
  /** Undefined: no request from elsewhere is answered. */
  readonly token: string | undefined
  /** Names and addresses under which we may be asked without the token, besides those of this machine. */
  readonly ownHosts: () => readonly (string | undefined)[]
}

/** With one of these headers, another host has asked the one that asks us. */
const forwardingHeaders = [
  ...[
    'forwarded',
    'via',
    'x-real-ip',
    'x-client-ip',
    'true-client-ip',
    'cf-connecting-ip',
    'x-original-host',
  ],
  ...['for', 'host', 'proto', 'port', 'server', 'by', 'prefix'].map((what) => `x-forwarded-${what}`),
]

const bringToken = "needs the server's --http-token as a bearer token"

/** Why a request is refused, for people; undefined: it may ask. */
export function whyNoAccess(request: IncomingMessage, options: HttpAccessOptions): string | undefined {
  const { token } = options
  const given = bearerOf(request)
  if (token !== undefined && given !== undefined)
    return isSameText(given, token) ? undefined : `wrong token; remote access ${bringToken}`
  if (!isFromThisMachine(request.socket)) return `remote access ${bringToken}`
  // A page in a browser of this machine may ask under a name that its owner lets point here.
  if (!isOwnName(request.headers.host, options.ownHosts()))
    return `access under another host name ${bringToken}`
  if (forwardingHeaders.some((name) => request.headers[name] !== undefined))
    return `access through a proxy ${bringToken}`
  return undefined
}

export function hasPassedProxy(
  { headers, socket }: IncomingMessage,
  ownPorts: readonly (number | undefined)[],
): boolean {
  const defaultPort = (socket as { encrypted?: boolean }).encrypted === true ? 443 : 80
  const port = Number(/:(\d+)$/.exec(headers.host ?? '')?.[1] ?? defaultPort)
  return !ownPorts.includes(port) || forwardingHeaders.some((name) => headers[name] !== undefined)
}

/** The token that a request shows, if it shows one. */
export const bearerOf = ({ headers }: IncomingMessage): string | undefined =>
  /^Bearer +(.+)$/i.exec(headers.authorization ?? '')?.[1]

/** HTTP/1.0 names no host; browsers do not speak it. */
function isOwnName(given: string | undefined, ownHosts: readonly (string | undefined)[]): boolean {
  if (given === undefined) return true
  const host = hostWithoutPort(given)
  // A name may begin like an address.
  const isThisMachine = host === 'localhost' || (isIP(host) !== 0 && isLoopbackHost(host))
  return isThisMachine || ownHosts.some((own) => own?.toLowerCase() === host)
}

/** In lower case, and without brackets. */
export function hostWithoutPort(text: string): string {
  return text
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '')
    .toLowerCase()
}

/** Hashes first, so that neither length nor content shows in the time taken. */
export function isSameText(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(a), digest(b))
}
