/** The option `servers`: `host:port`, `{ host, port }` or a URL. */
import type { Endpoint } from '@jwp/protocol'
import { BadOption } from './errors.js'
import { defaultServers } from './platform.js'
import { shown } from './shown.js'

export type ServerAddress = string | { readonly host: string; readonly port: number }

/** @throws BadOption for an invalid address */
export function endpointsFrom({
  servers,
  tls,
}: {
  readonly servers?: unknown
  readonly tls?: unknown
}): Endpoint[] {
  const given: unknown = servers ?? defaultServers(tls !== undefined)
  const list: readonly unknown[] = Array.isArray(given) ? given : [given]
  if (list.length === 0)
    throw new BadOption("servers: at least one is required, such as servers: ['localhost:3781']")
  const endpoints = list.map(endpointFrom)
  const plain = endpoints.find(({ url }) => url?.startsWith('ws:'))
  if (plain !== undefined && tls !== undefined)
    throw new BadOption(`servers: ${shown(plain.url)} is not encrypted, but tls is set: write wss://`)
  return endpoints
}

function endpointFrom(server: unknown): Endpoint {
  if (typeof server === 'string' && /^(?:ws|http)s?:\/\//i.test(server)) return endpointOfUrl(server)
  const { host, port } = typeof server === 'string' ? partsOf(server) : hostAndPortIn(server)
  if (typeof host === 'string' && host !== '' && isPort(port)) return { hostname: host, port }
  throw new BadOption(
    `servers: invalid address ${shown(server)}: use 'host:port' or { host, port }, with a port from 1 to 65535, or a ws:// or wss:// URL, or an http:// or https:// one`,
  )
}

/** React Native's `URL` can be constructed, but neither read nor changed in parts. So `href` is taken apart here. */
function endpointOfUrl(text: string): Endpoint {
  let href = ''
  try {
    href = new URL(text.replace(/^http/i, 'ws')).href
  } catch {
    // The pattern below rejects it.
  }
  if (/^[^/]*\/\/[^/?#]*@/.test(href))
    throw new BadOption('servers: give credentials as the options username and secret, not in the URL')
  const parts = /^(wss?:\/\/(?:\[([^\]]+)\]|([^/?#:]+))(?::(\d+))?)(\/[^?#]*)?(\?[^#]*)?(?:#|$)/i.exec(href)
  if (parts === null) throw new BadOption(`servers: ${shown(text)} is not a valid URL`)
  const [, origin, address, name, port = /^wss/i.test(href) ? 443 : 80, path = '', query = ''] = parts
  // A proxy answers /jwp with a redirect to /jwp/, which a WebSocket does not follow.
  return {
    hostname: (address ?? name)!,
    port: Number(port),
    url: `${origin}${path.replace(/\/$/, '')}/${query}`,
  }
}

const hostAndPortIn = (server: unknown): { host?: unknown; port?: unknown } =>
  typeof server === 'object' && server !== null ? server : {}

const isPort = (port: unknown): port is number =>
  typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= 65_535

function partsOf(text: string): { host: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(text)
  return { host: match?.[1] ?? match?.[2] ?? '', port: Number(match?.[3]) }
}
