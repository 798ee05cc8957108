/** Tokens at real processes: a server without renewal, a WebSocket, and keys from certificates. */
import { createPrivateKey, generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, register } from '@jwp/client'
import { until } from '@jwp/transport'
import test from 'ava'
import { WebSocket } from 'ws'
import { TestAuthority } from '#certificates'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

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

test('with a server of release cc1a9ffd, the client reconnects when its token expires, even if the next token has expired too', async (t) => {
  const { jwp } = await buildOf('cc1a9ffd')
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, keyFlags(cluster), { program: jwp })
  const lifetimes = [0, -60]
  const ann = await connect({ servers: `localhost:${port}`, token: () => tokenFor(lifetimes.shift() ?? 600) })
  t.teardown(() => ann.close({ now: true }))
  const reasons: string[] = []
  ann.on('disconnected', (_server, info) => reasons.push(info))
  await until(() => lifetimes.length === 0, 'the first token has expired')
  await ann.send({})
  t.is(reasons[0], 'not decided: your login has ended, log in again')
})

test('login tickets work in both directions during a rolling upgrade from release 2d5258b8', async (t) => {
  const { jwp, client } = await buildOf('2d5258b8')
  const released = (await import(client)) as { connect: typeof connect }
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, [], { program: jwp })
  await cluster.startServer('b', 'a')
  const login = { servers: `localhost:${port}`, username: 'ann', secret: 'horse' }
  await register(login)
  // Give the client the addresses of c and d in advance. It might not learn of a newly joined server before its own
  // server is killed.
  const later = [await cluster.portFor('c'), await cluster.portFor('d')].map((each) => `localhost:${each}`)
  const ann = await released.connect({ ...login, servers: [login.servers, ...later] })
  t.teardown(() => ann.close({ now: true }))
  const failOver = async (from: string, to: string): Promise<number | undefined> => {
    await ann.send({})
    await cluster.kill(from)
    await ann.send({})
    return (await cluster.metrics(to))['jwp_password_hashes_total']
  }
  t.is(await failOver('a', 'b'), 0, 'a released ticket at a new server')
  await cluster.startServer('c', 'b')
  t.is(await failOver('b', 'c'), 0, 'a new ticket from the released library')
  await cluster.startServer('d', 'c', [], { program: jwp })
  t.is(await failOver('c', 'd'), 1, 'a new ticket at a released server')
})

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
