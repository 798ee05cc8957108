/**
 * A proxied connection gets the client address from its PROXY protocol header, in all protocols. Only listed proxies
 * may send one.
 */
import { execFileSync } from 'node:child_process'
import { connect as connectPlain } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { isFromThisMachine, type LineConnection } from '@jwp/lines'
import {
  AddressRanges,
  defaultAdmissionLimits,
  until,
  type SharedPortHandlers,
  type SharedPortOptions,
} from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import * as fc from 'fast-check'
import { identityFrom, TestAuthority } from './support/certificates.js'
import { proxyHeaderV2 } from './support/proxy-headers.js'
import { RawClient } from './support/raw-client.js'
import { echoLines, localhost, testPort } from './support/test-port.js'

const header = 'PROXY TCP4 203.0.113.7 192.0.2.1 4000 443\r\n'

/** A port that lists localhost as a proxy. */
async function behind(t: ExecutionContext, options: Partial<SharedPortOptions> = {}) {
  const hosts: string[] = []
  const told: string[] = []
  const handlers: Partial<SharedPortHandlers> = {
    onLines: (connection: LineConnection) => {
      hosts.push(connection.remoteHost)
      echoLines(connection)
    },
    onHttp: ({ socket }, response) => {
      const isSecure = (socket as Partial<TLSSocket>).encrypted === true
      response.end(`TLS: ${isSecure}, local: ${isFromThisMachine(socket)}`)
    },
    onFull: (info) => told.push(info),
  }
  const proxies = new AddressRanges([localhost])
  const { port } = await testPort(t, handlers, { proxies, ...options })
  return { port, hosts, told }
}

test('a client gets the address in the PROXY header, however the bytes are chunked', async (t) => {
  const { port, hosts } = await behind(t)
  const all = Buffer.concat([proxyHeaderV2(), Buffer.from('"hello"\n')])
  const single = new RawClient(t, port)
  await single.write(...[...all].map((byte) => Buffer.from([byte])))
  t.deepEqual(await single.lineCount(1), [{ echo: 'hello' }])
  await fc.assert(
    fc.property(fc.constantFrom(header, proxyHeaderV2()), fc.nat(60), async (words, cut) => {
      const bytes = Buffer.concat([Buffer.from(words), Buffer.from('"hello"\n')])
      const client = new RawClient(t, port)
      await client.write(bytes.subarray(0, cut), bytes.subarray(cut))
      t.deepEqual(await client.lineCount(1), [{ echo: 'hello' }])
      client.reset()
    }),
    { numRuns: 20 },
  )
  t.deepEqual([...new Set(hosts)], ['203.0.113.7'])
})

test('a connection through a local proxy never counts as local', async (t) => {
  const { port, hosts } = await behind(t)
  const request = 'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'
  const local = 'PROXY TCP4 127.0.0.1 127.0.0.1 4000 443\r\n'
  for (const words of [header, local, 'PROXY UNKNOWN\r\n', proxyHeaderV2({ command: 0x20 })]) {
    const client = new RawClient(t, port)
    await client.write(Buffer.concat([Buffer.from(words), Buffer.from(request)]))
    t.regex(await client.ended(), /TLS: false, local: false$/)
  }
  const client = new RawClient(t, port)
  await client.write(`${local}1\n`)
  await client.lineCount(1)
  t.deepEqual(hosts, [localhost], 'for limits and logs it is where the proxy is')
})

test('the PROXY header is read before the TLS handshake', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => {
    authority.end()
  })
  const { port, hosts } = await behind(t, { tls: identityFrom(authority.issue()) })
  const raw = connectPlain({ host: localhost, port })
  raw.write(header)
  const secure = connectTls({ socket: raw, rejectUnauthorized: false })
  t.teardown(() => secure.destroy())
  let text = ''
  secure.on('data', (chunk: Buffer) => (text += chunk.toString()))
  secure.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
  await until(() => text.endsWith('TLS: true, local: false'))
  const another = connectPlain({ host: localhost, port })
  another.write(proxyHeaderV2())
  const client = connectTls({ socket: another, rejectUnauthorized: false })
  t.teardown(() => client.destroy())
  client.write('1\n')
  await until(() => hosts.length === 1)
  t.deepEqual(hosts, ['203.0.113.7'])
})

test('per-address limits use the address in the PROXY header', async (t) => {
  const admission = { ...defaultAdmissionLimits, connectionsPerAddress: 1 }
  const { port } = await behind(t, { admission })
  const first = new RawClient(t, port)
  await first.write(`${header}1\n`)
  t.deepEqual(await first.lineCount(1), [{ echo: 1 }])
  const second = new RawClient(t, port)
  await second.write(`${header}1\n`)
  t.regex(await second.ended(), /too many connections from your address: 1 at most/)
  const other = new RawClient(t, port)
  await other.write('PROXY TCP4 203.0.113.8 192.0.2.1 4000 443\r\n1\n')
  t.deepEqual(await other.lineCount(1), [{ echo: 1 }])
})

test('a header from an unlisted address, and a proxy without a header, are refused with a reason', async (t) => {
  const { port, hosts, told } = await behind(t, { proxies: new AddressRanges(['192.0.2.1']) })
  const stranger = new RawClient(t, port)
  await stranger.write(`${header}1\n`)
  t.regex(
    await stranger.ended(),
    /INVALID_MESSAGE.*does not accept a PROXY protocol header from 127\.0\.0\.1/,
  )
  t.regex(told.join(), /127\.0\.0\.1 has sent a PROXY protocol header, and is not in --proxy-protocol-from/)

  const { port: expecting, told: words } = await behind(t)
  const plain = new RawClient(t, expecting)
  await plain.write('GET / HTTP/1.1\r\n\r\n')
  t.regex(await plain.ended(), /^HTTP\/1\.1 400 [^]*requires a PROXY protocol header/)
  t.regex(words.join(), /127\.0\.0\.1 is in --proxy-protocol-from, and has sent no PROXY protocol header/)
  const wrong = new RawClient(t, expecting)
  await wrong.write('PROXY TCP4 me you 1 2\r\n1\n')
  await wrong.ended()
  t.regex(words.join(), /invalid PROXY protocol header \(it names no addresses of TCP4\)/)
  t.deepEqual(hosts, [])
})

test('a connection with an incomplete PROXY header times out', async (t) => {
  const { port, told } = await behind(t, { firstByteTimeoutMs: 50 })
  for (const half of ['PROXY TCP4 203.0', proxyHeaderV2().subarray(0, 20), '']) {
    const client = new RawClient(t, port)
    await client.write(half)
    t.is(await client.ended(), '')
  }
  t.regex(told.join(), /it is incomplete[^]*no data received/)
})

test.serial(
  'a health check that is reset before it is accepted is not logged as an unlisted proxy',
  async (t) => {
    const { port, told } = await behind(t)
    // The synchronous child process keeps this process from accepting the connection until it has been reset.
    const check = `const s = net.connect(${port}, '${localhost}', () => s.write(${JSON.stringify(header)}, () => s.resetAndDestroy()))`
    execFileSync(process.execPath, ['-e', check])
    const client = new RawClient(t, port)
    await client.write(`${header}1\n`)
    await client.lineCount(1)
    t.deepEqual(told, [])
  },
)
