/**
 * `--peers` endpoints that are not a healthy etcd. Tests with a real one are in `test/scenarios/clocks.system.test.ts`.
 */
import test, { type ExecutionContext } from 'ava'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { EtcdGateway } from '#dist/shell/etcd/etcd-gateway.js'
import { EtcdError } from '#dist/shell/etcd/etcd-record.js'
import { etcdLease } from '#dist/shell/etcd/etcd-records.js'
import type { LeaseRecord } from '@jwp/clock-server/core'

const record: LeaseRecord = {
  leader: 'alpha:1#x',
  place: { host: 'alpha', port: 1 },
  leaseMs: 1_000,
  ceiling: 2 ** 50,
  released: false,
}
const base64 = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64')

async function serve(t: ExecutionContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    server.closeAllConnections()
    server.close()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const saying =
  (text: string, code = 200): RequestListener =>
  (_request, response) =>
    response.writeHead(code).end(text)

const at = (endpoints: readonly string[], timeoutMs = 5_000): ReturnType<typeof etcdLease> =>
  etcdLease({ endpoints, gateway: new EtcdGateway(), key: 'k', timeoutMs })

const header = { cluster_id: '5', revision: '9' }
const kvs = (value: unknown, revision = '7'): string =>
  JSON.stringify({ header, kvs: [{ mod_revision: revision, value: base64(value) }] })

const cases: readonly [string, RequestListener, RegExp][] = [
  [
    'a 404 response',
    saying('not found', 404),
    /is not a usable etcd endpoint: .*HTTP 404.*enable-grpc-gateway/,
  ],
  ['an empty JSON object', saying('{}'), /has no cluster ID/],
  ['null', saying('null'), /has no cluster ID/],
  ['an HTML page', saying('<html>'), /is not a usable etcd endpoint: invalid JSON/],
  [
    'an etcd error response',
    saying('{"message":"etcdserver: no leader","code":14}', 503),
    /: etcdserver: no leader/,
  ],
  ['a record without a revision', saying(kvs(record, 'many')), /response has no revision/],
  [
    'a record of another program',
    saying(kvs({ a: 1 })),
    /key k does not hold a clock record .*leader is not a string/,
  ],
  [
    'a record that is cut off',
    saying(JSON.stringify({ header, kvs: [{ mod_revision: '7', value: 'eyJh' }] })),
    /does not hold a clock record/,
  ],
  ['a lease of a year', saying(kvs({ ...record, leaseMs: 3e10 })), /does not hold a clock record .*leaseMs/],
  [
    'a redirect',
    (_request, response) => response.writeHead(307, { location: 'http://127.0.0.1:1/' }).end(),
    /is unreachable/,
  ],
  ['a closed connection', (request) => request.socket.destroy(), /is unreachable/],
]

for (const [what, listener, words] of cases) {
  test(`${what} causes a descriptive error, and is not read as a missing record`, async (t) => {
    const error = await t.throwsAsync(at([await serve(t, listener)]).read(), { instanceOf: EtcdError })
    t.regex(error.message, words)
  })
}

test('a read from hanging etcd members times out', async (t) => {
  const etcd = at([await serve(t, () => undefined), await serve(t, () => undefined)], 200)
  await t.throwsAsync(etcd.read(), { instanceOf: EtcdError, message: /timed out after 200 ms/ })
})

test('a read does not wait for a hanging etcd member, and the next write goes to the member that answered', async (t) => {
  let hangingCalls = 0
  const hanging = await serve(t, () => hangingCalls++)
  const well = await serve(t, (request, response) =>
    response.end(request.url === '/v3/kv/range' ? kvs(record) : JSON.stringify({ header, succeeded: true })),
  )
  const etcd = at([hanging, hanging, well], 600_000)
  t.deepEqual(await etcd.read(), { revision: 7, record })
  t.deepEqual(await etcd.write(7, record), { revision: 9 })
  t.true(hangingCalls <= 2)
})

test('a write to a hanging etcd member times out, and the next goes to the next member', async (t) => {
  const well = await serve(t, saying(JSON.stringify({ header, succeeded: true })))
  const etcd = at([await serve(t, () => undefined), well], 1_000)
  await t.throwsAsync(etcd.write(7, record), { instanceOf: EtcdError, message: /timed out after 1000 ms/ })
  t.deepEqual(await etcd.write(7, record), { revision: 9 })
})

test('a read that etcd drops at the end of an election is repeated', async (t) => {
  const answers = [saying('{"message":"etcdserver: leader changed","code":14}', 503), saying(kvs(record))]
  const etcd = at([await serve(t, (request, response) => answers.shift()!(request, response))])
  t.deepEqual(await etcd.read(), { revision: 7, record })
})

test('an endpoint from a different etcd cluster is rejected', async (t) => {
  let answers = 0
  const first = await serve(t, (request, response) => {
    if (++answers > 1) request.socket.destroy()
    else response.end(kvs(record))
  })
  const second = await serve(t, saying(JSON.stringify({ header: { cluster_id: '6', revision: '9' } })))
  const etcd = at([first, second])
  await etcd.read()
  await t.throwsAsync(etcd.read())
  await t.throwsAsync(etcd.write(7, record))
  await t.throwsAsync(etcd.write(7, record), {
    instanceOf: EtcdError,
    message: /etcd cluster ID changed/,
  })
})

test('a refused etcd write returns the current lease record, and a successful one returns its revision', async (t) => {
  const refused = { header, responses: [{ response_range: JSON.parse(kvs(record)) as unknown }] }
  const refusing = at([await serve(t, saying(JSON.stringify(refused)))])
  t.deepEqual(await refusing.write(3, record), { instead: { revision: 7, record } })
  const done = { header, succeeded: true }
  t.deepEqual(await at([await serve(t, saying(JSON.stringify(done)))]).write(3, record), { revision: 9 })
  const empty = { header, responses: [{ response_range: {} }] }
  t.deepEqual(await at([await serve(t, saying(JSON.stringify(empty)))]).write(3, record), {
    instead: { revision: 0, record: undefined },
  })
})
