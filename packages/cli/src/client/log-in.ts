/** From the flags of `jwp client` to a connection: anonymous, registering, or logging in. */
import { connect, NotConnected, register, type ClientTls, type Connection } from '@jwp/client'
import { keepAllPayloads } from '@jwp/client/internal'
import { anonymous, visibleText, type Endpoint } from '@jwp/protocol'
import { randomBytes } from 'node:crypto'
import { CliFailure } from '../failure/cli-failure.js'
import { explainLogin } from './explain-login.js'
import { reachServer } from './reach-server.js'

export interface LoginSettings {
  /** Ask for presence. */
  readonly presence: boolean
  /** Take what has no topic (default: true). */
  readonly broadcasts?: boolean
  readonly server: Endpoint
  /** Undefined: anonymous. */
  readonly username: string | undefined
  /** Undefined, with a name and without a token or certificate: register it. */
  readonly secret: string | undefined
  /** In place of a secret, asked for at each login; undefined: there is none. */
  readonly token?: (() => string) | undefined
  /** Of this user; undefined: none has a name. */
  readonly device: string | undefined
  /** Undefined: plain. */
  readonly tls: ClientTls | undefined
  /** Called before each connection, since the files may have been renewed. */
  readonly rereadTls?: (() => ClientTls) | undefined
}

/** A network that is healing may need a moment; after this long something else is wrong. */
const onlineLimitMs = 20_000

/** @throws CliFailure when no server answers, or the network refuses. */
export async function logIn(settings: LoginSettings): Promise<Connection> {
  keepAllPayloads()
  const { server, tls } = settings
  const username = settings.username === anonymous ? undefined : settings.username
  await reachServer(server, tls)
  const address = { host: server.hostname, port: server.port }
  const hasCertificate = tls?.cert !== undefined
  const isNew = username !== undefined && (settings.secret ?? settings.token) === undefined && !hasCertificate
  const newSecret = isNew ? randomBytes(12).toString('base64url') : undefined
  try {
    if (newSecret !== undefined) await registerWith(newSecret, username!, address, tls)
    return await connect({
      presence: settings.presence,
      broadcasts: settings.broadcasts,
      servers: [address],
      username,
      secret: settings.secret ?? newSecret,
      token: settings.token,
      device: settings.device,
      tls: settings.rereadTls ?? tls,
      withinMs: onlineLimitMs,
    })
  } catch (error) {
    throw error instanceof NotConnected
      ? CliFailure.unreachable(error.message, 'jwp doctor, to check the state of the cluster')
      : explainLogin(error, { username, newSecret, hasCertificate })
  }
}

/** Shown once, and on stderr, so that it never ends in a file of broadcasts. */
async function registerWith(
  secret: string,
  username: string,
  server: { host: string; port: number },
  tls: ClientTls | undefined,
): Promise<void> {
  await register({ servers: [server], username, secret, tls })
  process.stderr.write(`registered ${visibleText(username)} with the secret ${secret}\n`)
}
