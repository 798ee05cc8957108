/**
 * What a proxy says before a connection that it passes on: PROXY protocol, version 1 (a line) or 2 (bytes). Pure.
 * https://www.haproxy.org/download/2.9/doc/proxy-protocol.txt
 */
import { isIPv4, isIPv6 } from 'node:net'
import ipaddr from 'ipaddr.js'

export type ProxyHeader =
  /** More of it must come first. */
  | { readonly is: 'unfinished' }
  /** The connection begins with something else. */
  | { readonly is: 'absent' }
  /** Nobody can tell where it ends, or whom it names. */
  | { readonly is: 'broken'; readonly info: string }
  | {
      readonly is: 'whole'
      /** What follows is the connection's own. */
      readonly bytes: number
      /** Who has connected to the proxy; undefined: it does not say, or has connected for itself. */
      readonly from: string | undefined
    }

const lineStart = Buffer.from('PROXY ')
const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1')
/** With its end; the protocol allows no more. */
const longestLine = 107
/** Before the addresses. */
const fixedBytes = 16
/** Behind the addresses a proxy may say more, such as what a certificate holds. Nobody needs more than this. */
const mostBytes = 4_096

const unfinished: ProxyHeader = { is: 'unfinished' }
const broken = (info: string): ProxyHeader => ({ is: 'broken', info })

/** Enough of one to tell: no client and no server begins like this. */
export const isProxyHeader = (first: Uint8Array): boolean =>
  startsWith(first, lineStart) || startsWith(first, signature.subarray(0, 5))

export function readProxyHeader(first: Buffer): ProxyHeader {
  if (startsAlike(first, lineStart)) return first.length < lineStart.length ? unfinished : readLine(first)
  if (startsAlike(first, signature)) return first.length < fixedBytes ? unfinished : readBytes(first)
  return { is: 'absent' }
}

function readLine(first: Buffer): ProxyHeader {
  const end = first.subarray(0, longestLine).indexOf('\r\n')
  if (end === -1) return first.length < longestLine ? unfinished : broken('its line is not terminated')
  const [, family, from = '', to = '', ...ports] = first.toString('latin1', 0, end).split(' ')
  const whole = { is: 'whole', bytes: end + 2 } as const
  // What a proxy that cannot name the other end writes behind this word means nothing.
  if (family === 'UNKNOWN') return { ...whole, from: undefined }
  const isOfFamily = family === 'TCP4' ? isIPv4 : family === 'TCP6' ? isIPv6 : undefined
  if (isOfFamily === undefined) return broken('it names neither TCP4 nor TCP6')
  if (!isOfFamily(from) || !isOfFamily(to)) return broken(`it names no addresses of ${family}`)
  if (ports.length !== 2 || !ports.every(isPort)) return broken('it does not end with two ports')
  return { ...whole, from }
}

const isPort = (text: string): boolean => /^(?:0|[1-9]\d{0,4})$/.test(text) && Number(text) <= 65_535

/** Of each family: how long an address is, and how long both are with their ports. */
const families: Readonly<Record<number, readonly [address: number, all: number]>> = {
  0x11: [4, 12],
  0x21: [16, 36],
}

function readBytes(first: Buffer): ProxyHeader {
  const command = first[12]!
  const bytes = fixedBytes + first.readUInt16BE(14)
  if (command !== 0x20 && command !== 0x21) return broken('it is neither LOCAL nor PROXY of version 2')
  if (bytes > mostBytes) return broken(`it has ${bytes} bytes, over the limit of ${mostBytes}`)
  const family = families[first[13]!]
  const isNamed = command === 0x21 && family !== undefined
  if (isNamed && bytes < fixedBytes + family[1]) return broken('it is too short for its addresses')
  if (first.length < bytes) return unfinished
  // LOCAL is the proxy itself. Of other families (a socket of the proxy's own machine) there is no address to know.
  if (!isNamed) return { is: 'whole', bytes, from: undefined }
  const address = ipaddr.fromByteArray([...first.subarray(fixedBytes, fixedBytes + family[0])])
  return { is: 'whole', bytes, from: address.toString() }
}

const startsWith = (bytes: Uint8Array, start: Uint8Array): boolean =>
  bytes.length >= start.length && startsAlike(bytes, start)

/** As far as both go. */
const startsAlike = (bytes: Uint8Array, start: Uint8Array): boolean =>
  start.subarray(0, bytes.length).every((byte, at) => byte === bytes[at])
