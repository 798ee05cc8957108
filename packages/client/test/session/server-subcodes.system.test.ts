/** Real servers send the subcodes on which the client branches, beside the codes that they always had. */
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { RunningServer, ServerProcessOptions } from '@jwp/server'
import test, { type ExecutionContext } from 'ava'
import { SignJWT } from 'jose'
import { start } from '../support/real-tree.js'

const folder = mkdtempSync(join(tmpdir(), 'jwp-subcodes-'))
test.after.always(() => rmSync(folder, { recursive: true, force: true }))

async function serve(t: ExecutionContext, options: Partial<ServerProcessOptions>): Promise<RunningServer> {
  const server = await start(undefined, options)
  t.teardown(() => server.kill())
  return server
}

async function answerToLogin({ port }: RunningServer, fields: object): Promise<Record<string, unknown>> {
  const socket = connect(port, '127.0.0.1')
  socket.write(`${JSON.stringify({ command: 'LOGIN', features: ['ack', 'resume'], ...fields })}\n`)
  for await (const line of createInterface(socket)) {
    socket.destroy()
    return JSON.parse(line) as Record<string, unknown>
  }
  throw new Error('the server closed the connection without an answer')
}

test('a strict server without a committing root refuses a login with no-root', async (t) => {
  const server = await serve(t, { strict: true, data: { path: join(folder, 'strict') } })
  t.like(await answerToLogin(server, { username: 'anonymous' }), { code: 'unavailable', subcode: 'no-root' })
})

test("another user's token is refused with other-user", async (t) => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const authJwtKey = join(folder, 'issuer.pem')
  writeFileSync(authJwtKey, publicKey.export({ type: 'spki', format: 'pem' }))
  const server = await serve(t, { authJwtKey })
  const token = await new SignJWT({ sub: 'bob' })
    .setExpirationTime('1h')
    .setProtectedHeader({ alg: 'ES256' })
    .sign(privateKey)
  t.like(await answerToLogin(server, { username: 'ann', token }), {
    code: 'bad-token',
    subcode: 'other-user',
  })
})

test('a session on the other side of a restore is refused with restored', async (t) => {
  const server = await serve(t, {})
  const { session, publisher } = await answerToLogin(server, { username: 'anonymous' })
  const resume = { session, publisher, lineage: [['2.#2026-12-01#1', 5]] }
  t.like(await answerToLogin(server, { username: 'anonymous', resume }), {
    code: 'bad-session',
    subcode: 'restored',
  })
})
