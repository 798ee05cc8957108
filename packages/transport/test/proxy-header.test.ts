/** Parsing complete, partial and invalid PROXY protocol headers. */
import { readProxyHeader } from '@jwp/transport'
import test from 'ava'
import * as fc from 'fast-check'
import { extra, ipv4, ipv6, proxyHeaderV2 } from './support/proxy-headers.js'

const line = (text: string) => Buffer.from(text, 'latin1')

const whole: readonly (readonly [what: string, header: Buffer, from: string | undefined])[] = [
  ['TCP4', line('PROXY TCP4 203.0.113.7 192.0.2.1 4000 443\r\n'), '203.0.113.7'],
  ['TCP6', line('PROXY TCP6 2001:db8::7 2001:db8::1 4000 443\r\n'), '2001:db8::7'],
  ['UNKNOWN', line('PROXY UNKNOWN\r\n'), undefined],
  ['UNKNOWN with trailing text', line('PROXY UNKNOWN ffff::1 nonsense 1 2 3\r\n'), undefined],
  ['version 2, IPv4', proxyHeaderV2(), '203.0.113.7'],
  ['version 2, IPv6', proxyHeaderV2({ family: 0x21, body: ipv6() }), '2001:db8::7'],
  [
    'version 2 with extensions',
    proxyHeaderV2({ body: Buffer.concat([ipv4(), extra(), extra(300)]) }),
    '203.0.113.7',
  ],
  ['version 2, LOCAL', proxyHeaderV2({ command: 0x20, family: 0, body: Buffer.alloc(0) }), undefined],
  ['version 2, LOCAL with an address', proxyHeaderV2({ command: 0x20 }), undefined],
  ['version 2, a Unix socket', proxyHeaderV2({ family: 0x31, body: Buffer.alloc(216) }), undefined],
]

for (const [what, header, from] of whole)
  test(`${what}: the header is complete exactly at its last byte`, (t) => {
    for (let length = 0; length < header.length; length++)
      t.deepEqual(readProxyHeader(header.subarray(0, length)), { is: 'unfinished' })
    for (const rest of ['', '\r\n', '{"command":"LOGIN"}\n', 'PROXY TCP4 1.1.1.1 1.1.1.1 1 1\r\n'])
      t.deepEqual(readProxyHeader(Buffer.concat([header, line(rest)])), {
        is: 'whole',
        bytes: header.length,
        from,
      })
  })

const broken: readonly (readonly [what: string, header: Buffer, info: RegExp])[] = [
  ['an unterminated line', line(`PROXY TCP4 ${'1'.repeat(200)}`), /not terminated/],
  [
    'a host name instead of an address',
    line('PROXY TCP4 localhost 192.0.2.1 1 2\r\n'),
    /no addresses of TCP4/,
  ],
  [
    'an address of the other family',
    line('PROXY TCP6 203.0.113.7 192.0.2.1 1 2\r\n'),
    /no addresses of TCP6/,
  ],
  ['a port too high', line('PROXY TCP4 203.0.113.7 192.0.2.1 65536 2\r\n'), /two ports/],
  ['a missing port', line('PROXY TCP4 203.0.113.7 192.0.2.1 1\r\n'), /two ports/],
  ['another family', line('PROXY UDP4 203.0.113.7 192.0.2.1 1 2\r\n'), /neither TCP4 nor TCP6/],
  ['a length too short for the addresses', proxyHeaderV2({ length: 11 }), /too short/],
  ['an excessive length', proxyHeaderV2({ length: 65_535 }), /65551 bytes, over the limit of 4096/],
  ['another version', proxyHeaderV2({ command: 0x31 }), /neither LOCAL nor PROXY/],
  ['another command', proxyHeaderV2({ command: 0x22 }), /neither LOCAL nor PROXY/],
]

for (const [what, header, info] of broken)
  test(`a PROXY header with ${what} is reported as broken`, (t) => {
    const read = readProxyHeader(header)
    t.regex(read.is === 'broken' ? read.info : read.is, info)
  })

test('the PROXY header parser reaches a verdict on any input within 4096 bytes', async (t) => {
  const starts = [
    line('PROXY '),
    line('PROXY TCP4 '),
    proxyHeaderV2().subarray(0, 12),
    proxyHeaderV2(),
    line(''),
  ]
  await fc.assert(
    fc.property(fc.constantFrom(...starts), fc.uint8Array({ maxLength: 40 }), (start, bytes) => {
      const first = Buffer.concat([start, bytes, Buffer.alloc(4_096)])
      const read = readProxyHeader(first)
      return read.is === 'whole' ? read.bytes <= 4_096 : read.is !== 'unfinished'
    }),
  )
  t.pass()
})

test('the first bytes of other protocols are not mistaken for a PROXY header', (t) => {
  for (const first of ['{', 'IPC', 'GET / HTTP/1.1', 'POST', '\r\n{', '\x16\x03\x01', '\0\x05'])
    t.deepEqual(readProxyHeader(line(first)), { is: 'absent' }, first)
})
