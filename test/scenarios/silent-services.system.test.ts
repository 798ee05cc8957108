/** A connection to an authentication service that goes silent, as behind a firewall, costs one login and no more. */
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createSecureServer } from 'node:http2'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { TestAuthority } from '#certificates'
import test, { type ExecutionContext } from 'ava'
import { SignJWT } from 'jose'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

interface Setup {
  /** Drops all further bytes of the connections that are open now. */
  readonly silence: () => void
  /** Resolves with the command that answers the login. */
  readonly logIn: (credentials: object) => Promise<unknown>
}

/** Starts an HTTPS service that prefers HTTP/2, a relay in front of it, and a server that has its URL in `flag`. */
async function serviceBehindRelay(t: ExecutionContext, flag: string, answer: () => object): Promise<Setup> {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const { cert, key, ca } = authority.issue()
  const tls = { cert: readFileSync(cert), key: readFileSync(key), allowHTTP1: true }
  const service = createSecureServer(tls, (request, response) => {
    request.resume().on('end', () => response.end(JSON.stringify(answer())))
  })
  await once(service.listen(0, '127.0.0.1'), 'listening')
  const sockets: Socket[] = []
  const relay = createServer((near) => {
    const far = connect((service.address() as AddressInfo).port, '127.0.0.1')
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined))
    near.pipe(far).pipe(near)
  })
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    relay.close()
    service.close()
  })
  const url = `https://127.0.0.1:${(relay.address() as AddressInfo).port}/`
  process.env['NODE_EXTRA_CA_CERTS'] = ca
  const { port } = await new RealCluster(t).startServer('a', undefined, [flag, url, '--auth-timeout', '2s'])
  return {
    silence: () => sockets.forEach((socket) => socket.unpipe()),
    logIn: async (credentials) =>
      (await new LineClient(t, port).ask({ command: 'LOGIN', ...credentials }))['command'],
  }
}

test.serial('after a connection to --auth-url has gone silent, the next login uses a new one', async (t) => {
  const { silence, logIn } = await serviceBehindRelay(t, '--auth-url', () => ({ allowed: true }))
  t.is(await logIn({ username: 'ann', secret: 'x' }), 'LOGIN_SUCCESS')
  silence()
  await logIn({ username: 'ben', secret: 'x' })
  t.is(await logIn({ username: 'cy', secret: 'x' }), 'LOGIN_SUCCESS')
})

test.serial(
  'after a connection to a JWKS URL has gone silent, a new key is fetched on another',
  async (t) => {
    const keys: object[] = []
    const tokenWithNewKey = (): Promise<string> => {
      const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
      const kid = `key-${keys.length}`
      keys.push({ ...publicKey.export({ format: 'jwk' }), kid })
      const claims = new SignJWT({ sub: 'ann' }).setExpirationTime('1h')
      return claims.setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey)
    }
    const first = await tokenWithNewKey()
    const { silence, logIn } = await serviceBehindRelay(t, '--auth-jwt-key', () => ({ keys }))
    t.is(await logIn({ token: first }), 'LOGIN_SUCCESS')
    silence()
    const second = await tokenWithNewKey()
    await logIn({ token: second })
    t.is(await logIn({ token: second }), 'LOGIN_SUCCESS')
  },
)
