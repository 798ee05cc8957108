/**
 * A pure parser for PROXY protocol headers, version 1 (text) and 2 (binary).
 * https://www.haproxy.org/download/2.9/doc/proxy-protocol.txt
 */
import { isIPv4, isIPv6 } from 'node:net'
import ipaddr from 'ipaddr.js'

export type ProxyHeader =
  /** More bytes are needed. */
  | { readonly is: 'unfinished' }
  /** The connection does not start with a PROXY protocol header. */
  | { readonly is: 'absent' }
  /** The header is malformed. */
  | { readonly is: 'broken'; readonly info: string }
  | {
      readonly is: 'whole'
      /** The header's length. The client's own data follows. */
      readonly bytes: number
      /** The client's address; undefined if the proxy does not give one, or connects on its own behalf. */
      readonly from: string | undefined
    }

const lineStart = Buffer.from('PROXY ')
const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1')
/** The longest version 1 header, including its CRLF. */
const longestLine = 107
/** The size of a version 2 header before its addresses. */
const fixedBytes = 16
/** The limit for a version 2 header, which allows for extensions such as certificate details. */
const maxHeaderBytes = 4_096

const unfinished: ProxyHeader = { is: 'unfinished' }
const broken = (info: string): ProxyHeader => ({ is: 'broken', info })

/** Checks a prefix that no other supported protocol starts with. */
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
  // The rest of the line after UNKNOWN is to be ignored.
  if (family === 'UNKNOWN') return { ...whole, from: undefined }
  const isOfFamily = family === 'TCP4' ? isIPv4 : family === 'TCP6' ? isIPv6 : undefined
  if (isOfFamily === undefined) return broken('it names neither TCP4 nor TCP6')
  if (!isOfFamily(from) || !isOfFamily(to)) return broken(`it names no addresses of ${family}`)
  if (ports.length !== 2 || !ports.every(isPort)) return broken('it does not end with two ports')
  return { ...whole, from }
}

const isPort = (text: string): boolean => /^(?:0|[1-9]\d{0,4})$/.test(text) && Number(text) <= 65_535

/** By address family: the length of one address, and of both addresses with their ports. */
const families: Readonly<Record<number, readonly [address: number, all: number]>> = {
  0x11: [4, 12],
  0x21: [16, 36],
}

function readBytes(first: Buffer): ProxyHeader {
  const command = first[12]!
  const bytes = fixedBytes + first.readUInt16BE(14)
  if (command !== 0x20 && command !== 0x21) return broken('it is neither LOCAL nor PROXY of version 2')
  if (bytes > maxHeaderBytes) return broken(`it has ${bytes} bytes, over the limit of ${maxHeaderBytes}`)
  const family = families[first[13]!]
  const isNamed = command === 0x21 && family !== undefined
  if (isNamed && bytes < fixedBytes + family[1]) return broken('it is too short for its addresses')
  if (first.length < bytes) return unfinished
  // LOCAL is the proxy's own connection. Other families, such as Unix sockets, have no client address.
  if (!isNamed) return { is: 'whole', bytes, from: undefined }
  const address = ipaddr.fromByteArray([...first.subarray(fixedBytes, fixedBytes + family[0])])
  return { is: 'whole', bytes, from: address.toString() }
}

const startsWith = (bytes: Uint8Array, start: Uint8Array): boolean =>
  bytes.length >= start.length && startsAlike(bytes, start)

/** Compares the two over the length of the shorter. */
const startsAlike = (bytes: Uint8Array, start: Uint8Array): boolean =>
  start.subarray(0, bytes.length).every((byte, at) => byte === bytes[at])
