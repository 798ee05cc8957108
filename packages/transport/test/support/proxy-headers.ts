/** Headers of the PROXY protocol, version 2, as proxies make them. */
const signature = Buffer.from('0d0a0d0a000d0a515549540a', 'hex')

export interface ProxyHeaderFields {
  /** 0x21: PROXY; 0x20: LOCAL. */
  readonly command?: number
  /** 0x11: TCP over IPv4; 0x21: over IPv6. */
  readonly family?: number
  /** Addresses, ports, and what follows them. */
  readonly body?: Buffer
  /** The body length declared in the header. */
  readonly length?: number
}

export function proxyHeaderV2({
  command = 0x21,
  family = 0x11,
  body = ipv4(),
  length = body.length,
}: ProxyHeaderFields = {}): Buffer {
  return Buffer.concat([signature, Buffer.from([command, family, length >> 8, length & 255]), body])
}

/** 203.0.113.7:4000 has connected to 192.0.2.1:443. */
export const ipv4 = (): Buffer => Buffer.from([203, 0, 113, 7, 192, 0, 2, 1, 0x0f, 0xa0, 1, 0xbb])

/** 2001:db8::7 has connected to 2001:db8::1. */
export const ipv6 = (): Buffer =>
  Buffer.from(`20010db8${'0'.repeat(23)}720010db8${'0'.repeat(23)}10fa001bb`, 'hex')

/** An extension that follows the addresses: here, the host name from TLS. */
export const extra = (bytes = 12): Buffer =>
  Buffer.concat([Buffer.from([0x02, bytes >> 8, bytes & 255]), Buffer.alloc(bytes, 'a')])
