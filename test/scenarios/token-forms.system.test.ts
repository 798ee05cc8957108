/** Tokens at real processes: a WebSocket, and keys from certificates. */
import { createPrivateKey, generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import test from 'ava'
import { WebSocket } from 'ws'
import { TestAuthority } from '#certificates'
import { RealCluster } from '../support/real-cluster.js'

const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })

function tokenFor(seconds: number, padding = '', key = privateKey): string {
  const signed = [{ alg: 'ES256' }, { sub: 'ann', exp: Date.now() / 1_000 + seconds, padding }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  return `${signed}.${sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}

function keyFlags({ folder }: RealCluster): string[] {
  const file = join(folder, 'issuer.pem')
  writeFileSync(file, publicKey.export({ type: 'spki', format: 'pem' }))
  return ['--auth-jwt-key', file]
}

test('a token signed with the key of the second certificate in a file is accepted', async (t) => {
  const cluster = new RealCluster(t)
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const { ca, cert, key } = authority.issue()
  const file = join(cluster.folder, 'chain.pem')
  writeFileSync(file, Buffer.concat([readFileSync(ca), readFileSync(cert)]))
  const { port } = await cluster.startServer('a', undefined, ['--auth-jwt-key', file])
  const token = tokenFor(600, '', createPrivateKey(readFileSync(key)))
  const ann = await connect({ servers: `localhost:${port}`, token })
  t.is(ann.username, 'ann')
  await ann.close()
})

test('a token of 60 kB works over a WebSocket', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, keyFlags(cluster))
  const socket = new WebSocket(`ws://localhost:${port}/`, 'jwp.v1')
  t.teardown(() => socket.terminate())
  await once(socket, 'open')
  socket.send(JSON.stringify({ command: 'LOGIN', token: tokenFor(600, 'x'.repeat(45_000)) }))
  const [line] = (await once(socket, 'message')) as [Buffer]
  t.like(JSON.parse(line.toString()), { command: 'LOGIN_SUCCESS', username: 'ann' })
})
