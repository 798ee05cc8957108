/**
 * Checks the Origin and Host headers. Otherwise any page that a user visits could reach a server in a private network
 * through the browser.
 */
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { visibleText } from '@jwp/protocol'
import { hostWithoutPort } from './http-access.js'

export interface WebAccessOptions {
  /** Names of this server, besides `localhost` and its addresses. */
  readonly ownHosts: () => readonly (string | undefined)[]
  /** Further accepted host names (`--allow-host`). */
  readonly allowedHosts: readonly string[]
  /** Further accepted origins, such as `https://chat.example`, `https://*.chat.example` or `*` (`--allow-origin`). */
  readonly allowedOrigins: readonly string[]
  /** The `host:port` of the cluster's other known servers, whose pages may fail over to this one. */
  readonly otherServers: () => readonly string[]
}

const maxShownLength = 200
const maxLabels = 32

/** A human-readable reason to refuse the request, or undefined if it is allowed. */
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
  const value = /^(?:null$|file:)/.test(origin)
    ? "'*', since a file or a sandboxed frame has no origin of its own"
    : visibleText(origin.slice(0, maxShownLength))
  return `origin not allowed: add it with --allow-origin ${value}`
}

/** Browsers send an origin in lower case and Punycode, and without the default port. */
function isOrigin(allowed: string, origin: string): boolean {
  if (allowed.includes('://*.')) return isSubdomain(allowed, origin)
  if (allowed === '*' || allowed.replace(/\/$/, '').toLowerCase() === origin.toLowerCase()) return true
  // `URL` gives every custom scheme the origin `null`, which is also that of any site's sandboxed frames.
  return origin !== 'null' && URL.canParse(allowed) && new URL(allowed).origin === origin
}

/** The wildcard stands for one or more whole labels. The scheme and port must be the same. */
function isSubdomain(pattern: string, origin: string): boolean {
  const [, scheme, host] = /^([^:]+:\/\/)([\w.-]+(?::\d+)?)$/.exec(origin) ?? []
  const labels = host?.split('.') ?? []
  const parent = pattern.replace('://*.', '://')
  if (parent.includes('*') || labels.includes('') || labels.length > maxLabels) return false
  return labels.some((_, k) => k > 0 && isOrigin(parent, scheme! + labels.slice(k).join('.')))
}

function isAllowedHost(host: string, { ownHosts, allowedHosts }: WebAccessOptions): boolean {
  // An IP address cannot be used for DNS rebinding.
  if (host === 'localhost' || isIP(host) !== 0) return true
  return [...ownHosts(), ...allowedHosts].some((allowed) => allowed?.toLowerCase() === host)
}

const isSame = (server: string, origin: string, from: string): boolean =>
  hostAndPortOf(`http://${server}`, origin) === from

/**
 * The origin's `host:port`, with the default port made explicit. `like` is the URL whose scheme determines that
 * default.
 */
function hostAndPortOf(address: string, like = address): string | undefined {
  const scheme = /^(https?):\/\/([^/?#@\\]+)$/i.exec(address)
  if (scheme === null) return undefined
  const usual = /^https:/i.test(like) ? '443' : '80'
  const given = scheme[2]!.toLowerCase()
  return /:\d+$/.test(given) ? given : `${given}:${usual}`
}
