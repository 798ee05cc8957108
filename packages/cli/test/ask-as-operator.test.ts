/** How operator commands handle a server that hangs, dies, is too old or is remote. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { askAsOperator, operatorTarget, type OperatorTarget } from '#dist/shared/access/ask-as-operator.js'
import { runBackup } from '#dist/actions/backup/run-backup.js'
import { EventDeduplicator } from '#dist/actions/events/event-line.js'
import { runJwp } from './support/run-jwp.js'

async function fakeServer(t: ExecutionContext, answers: RequestListener): Promise<OperatorTarget> {
  const server = createServer(answers).listen(0, '127.0.0.1')
  t.teardown(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, token: 'token', tls: undefined }
}

test.serial('without TLS the token does not leave this machine', async (t) => {
  const target = await fakeServer(t, (_request, response) => response.end('{}'))
  const moveAway = (made: unknown): void => {
    Object.defineProperty((made as { socket: object }).socket, 'remoteAddress', { value: '192.0.2.1' })
  }
  subscribe('net.client.socket', moveAway)
  t.teardown(() => void unsubscribe('net.client.socket', moveAway))
  await t.throwsAsync(askAsOperator(target, '/users', undefined), {
    message: /refusing to send the operator token/,
  })
})

test('an operator request times out if the server hangs before or during its response', async (t) => {
  const target = await fakeServer(t, ({ url }, response) => url === '/within' && response.write('{'))
  for (const path of ['/before', '/within'])
    await t.throwsAsync(askAsOperator(target, path, undefined, { silenceMs: 200 }), {
      message: /timed out after 0.2 s$/,
    })
})

test('the error for an unanswered change warns that it may still take effect', async (t) => {
  const target = await fakeServer(t, ({ socket }) => socket.destroy())
  await t.throwsAsync(askAsOperator(target, '/users', {}), { message: /may still take effect/ })
})

test('a token with characters that are invalid in an HTTP header gives a clear error', (t) => {
  const asked = { host: 'localhost', port: 1, token: '€', tls: undefined }
  t.throws(() => operatorTarget(asked, ''), { message: /invalid in an HTTP header/ })
})

test('a backup is requested again while the server has no committing root, but not after another refusal', async (t) => {
  const codes = [503, 503, 400]
  const target = await fakeServer(t, (_request, response) => {
    const code = codes.shift()!
    response.writeHead(code).end(JSON.stringify({ error: `refused with ${code}` }))
  })
  await t.throwsAsync(runBackup(join(tmpdir(), 'never-written'), target), { message: 'refused with 400' })
})

test('a server that dies during a backup leaves the previous backup file intact', async (t) => {
  const target = await fakeServer(t, ({ socket }, response) => response.write('half', () => socket.end()))
  const folder = mkdtempSync(join(tmpdir(), 'jwp-test-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'backup')
  writeFileSync(file, 'before')
  const failure: Error & { advice?: string } = await t.throwsAsync(runBackup(file, target), {
    message: /the server closed the connection/,
  })
  t.regex(failure.advice!, /disk is nearly full: check its log/)
  t.deepEqual([readdirSync(folder), readFileSync(file, 'utf8')], [['backup'], 'before'])
})

const login = { timestamp: '2030-01-01T00:00:00.000Z', server: 'a', event: 'login', message: 'in' }

test('events that differ only in their id are each reported exactly once', (t) => {
  const deduplicator = new EventDeduplicator()
  const result = ['a.1', 'a.2', 'a.1', 'a.2', 'b.1'].filter((eventId) =>
    deduplicator.isNew({ ...login, eventId }),
  )
  t.deepEqual(result, ['a.1', 'a.2', 'b.1'])
})

test("jwp events prints the other servers' events if one server fails to report them", async (t) => {
  const servers = [1, 2].map((port) => ({
    status: { id: `${port}#1`, name: `s${port}`, hostname: 'jwp.test', port },
  }))
  const { host, port } = await fakeServer(t, ({ url, headers }, response) => {
    if (url === '/servers?status') response.end(JSON.stringify({ servers, self: 's1' }))
    else if (JSON.stringify([url, headers]).includes('s2')) response.writeHead(502).end()
    else response.end(`${JSON.stringify({ ...login, eventId: 'a.1' })}\n`)
  })
  const result = await runJwp(['events', '-rh', host, '-rp', String(port), '--operator-token', 'token'])
  t.regex(result.stdout, /"event":"login"/)
  t.regex(result.stderr, /cannot read events from \S*s2/)
})

test('a command names the release that it needs if a server lacks its route', async (t) => {
  const { host, port } = await fakeServer(t, (_request, response) => response.writeHead(404).end())
  const result = await runJwp(['events', '-rh', host, '-rp', String(port), '--operator-token', 'token'])
  t.regex(result.stderr, /the server does not support .*\ntry: .*JWP 0\.4\.0 or later/)
})
