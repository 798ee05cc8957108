/** Reads `host:port` as people type it. */
import { isIPv6 } from 'node:net'
import type { Endpoint } from '@jwp/protocol'
import { defaultHost, defaultServerPort, hostFault, readPort } from '@jwp/protocol/options'

/** Bounds the list, because its addresses are tried one after another. */
const maxEndpoints = 16

/** `host:port`, `[::1]:port`, `::1:port` as servers print it, or a bare port of this machine. @throws Error that says what was expected. */
export function parseEndpoint(text: string): Endpoint {
  if (/^\d+$/.test(text)) return { hostname: defaultHost, port: readPort(text) }
  const match = /^(?:\[([^\]]+)\]|(.+)):(\d+)$/.exec(text)
  const hostname = match?.[1] ?? match?.[2]
  if (
    !match ||
    hostname === undefined ||
    hostFault(hostname) !== undefined ||
    (hostname.includes(':') && !isIPv6(hostname))
  )
    throw new Error(
      `expected host:port, such as ${defaultHost}:${defaultServerPort}, not ${JSON.stringify(text)}`,
    )
  return { hostname, port: readPort(match[3]!) }
}

/**
 * Parses comma-separated endpoints and removes duplicates.
 * @throws Error that says what was expected
 */
export function parseEndpoints(text: string): readonly Endpoint[] {
  const endpoints = text.split(',').map((each) => parseEndpoint(each.trim()))
  const distinct = new Map(endpoints.map((each) => [`${each.hostname}:${each.port}`, each]))
  if (distinct.size > maxEndpoints) throw new Error(`at most ${maxEndpoints} addresses`)
  return [...distinct.values()]
}
