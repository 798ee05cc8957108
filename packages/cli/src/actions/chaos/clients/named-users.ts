/** How the named clients of a chaos run log in: with a registered password, or with tokens that last for seconds. */
import { generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { register, type ConnectOptions } from '@jwp/client'
import type { Endpoint } from '@jwp/protocol'

export type Login = Pick<ConnectOptions, 'secret' | 'token' | 'username'>
export type CreateUser = (username: string, servers: readonly Endpoint[]) => Promise<Login>

export const createPasswordUser: CreateUser = async (username, servers) => {
  const user = { username, secret: randomBytes(16).toString('hex') }
  await register({ servers: servers.map(({ hostname, port }) => ({ host: hostname, port })), ...user })
  return user
}

const tokenSeconds = 3
/** Every nth token of a user, starting with the first, is issued already expired. */
const expiredEvery = 4

/** Servers are given `keyFile` as `--auth-jwt-key`. */
export function tokenIssuerIn(folder: string): { readonly keyFile: string; readonly createUser: CreateUser } {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const keyFile = join(folder, 'issuer.pem')
  writeFileSync(keyFile, publicKey.export({ type: 'spki', format: 'pem' }))
  const createUser: CreateUser = (sub) => {
    let issued = 0
    const token = (): string => {
      const exp = Date.now() / 1_000 + (issued++ % expiredEvery === 0 ? -60 : tokenSeconds)
      const signed = [{ alg: 'EdDSA' }, { sub, exp }]
        .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
        .join('.')
      return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString('base64url')}`
    }
    return Promise.resolve({ token })
  }
  return { keyFile, createUser }
}
