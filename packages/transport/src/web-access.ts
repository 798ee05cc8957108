/**
 * Which pages may speak to this server from a browser, and under which names it may be asked. A browser inside a private
 * network would else carry the requests of any page that its user looks at.
 */
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { hostWithoutPort } from './http-access.js'

export interface WebAccessOptions {
  /** Names of this server, besides `localhost` and its addresses. */
  readonly ownHosts: () => readonly (string | undefined)[]
  /** Other names under which it may be asked (`--allow-host`). */
  readonly allowedHosts: readonly string[]
  /** Other pages that may speak to it, as `https://chat.example` (`--allow-origin`). */
  readonly allowedOrigins: readonly string[]
  /** `host:port` of the other servers of its network that it knows: a page of theirs goes on here when they die. */
  readonly otherServers: () => readonly string[]
}

/** Why this request is refused, for people; undefined: it may ask. */
export function whyForeign({ headers }: IncomingMessage, options: WebAccessOptions): string | undefined {
  const { host, origin } = headers
  if (host !== undefined && !isAllowedHost(hostWithoutPort(host), options))
    return 'host name not allowed: add it with --allow-host'
  if (origin === undefined || options.allowedOrigins.some((allowed) => isOrigin(allowed, origin)))
    return undefined
  const from = hostAndPortOf(origin)
  const isOwn = from !== undefined && from === hostAndPortOf(`http://${host}`, origin)
  if (isOwn || (from !== undefined && options.otherServers().some((server) => isSame(server, origin, from))))
    return undefined
  return 'origin not allowed: add it with --allow-origin'
}

/** Browsers send an origin in lower case and Punycode, and without the default port. */
const isOrigin = (allowed: string, origin: string): boolean =>
  allowed === origin || (URL.canParse(allowed) && new URL(allowed).origin === origin)

function isAllowedHost(host: string, { ownHosts, allowedHosts }: WebAccessOptions): boolean {
  // An address is no name that somebody could let point here.
  if (host === 'localhost' || isIP(host) !== 0) return true
  return [...ownHosts(), ...allowedHosts].some((allowed) => allowed?.toLowerCase() === host)
}

const isSame = (server: string, origin: string, from: string): boolean =>
  hostAndPortOf(`http://${server}`, origin) === from

/** Always with a port. `like`: an address whose scheme tells the port that need not be named. */
function hostAndPortOf(address: string, like = address): string | undefined {
  const scheme = /^(https?):\/\/([^/?#@\\]+)$/i.exec(address)
  if (scheme === null) return undefined
  const usual = /^https:/i.test(like) ? '443' : '80'
  const given = scheme[2]!.toLowerCase()
  return /:\d+$/.test(given) ? given : `${given}:${usual}`
}
