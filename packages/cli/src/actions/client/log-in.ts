/** Opens a connection from the client flags: anonymously, by logging in, or by registering first. */
import { connect, NotConnected, register, type ClientTls, type Connection } from '@jwp/client'
import { keepAllPayloads } from '@jwp/client/internal'
import { anonymous, visibleText, type Endpoint } from '@jwp/protocol'
import { randomBytes } from 'node:crypto'
import { isIPv6 } from 'node:net'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { explainLogin } from './explain-login.js'
import { reachServer } from './reach-server.js'

export interface LoginSettings {
  /** Whether to receive presence updates. */
  readonly presence: boolean
  /** Whether to receive broadcasts (default: true). */
  readonly broadcasts?: boolean
  readonly server: Endpoint
  /** The user to log in as, or undefined for anonymous. */
  readonly username: string | undefined
  /** The password. A username without a password, token or certificate is registered as a new user. */
  readonly secret: string | undefined
  /** Returns a token to use instead of a password. It is called at each login. */
  readonly token?: (() => string) | undefined
  /** The device name for durable subscriptions, if any. */
  readonly device: string | undefined
  /** TLS settings, or undefined for plain TCP. */
  readonly tls: ClientTls | undefined
  /** Reloads the TLS files before each connection, because they may have been renewed. */
  readonly rereadTls?: (() => ClientTls) | undefined
}

/** Connection timeout, long enough to outlast a failover. */
const onlineLimitMs = 20_000

/** @throws CliFailure if no server answers or the login is refused */
export async function logIn(settings: LoginSettings): Promise<Connection> {
  keepAllPayloads()
  const { server, tls } = settings
  const username = settings.username === anonymous ? undefined : settings.username
  await reachServer(server, tls)
  const servers = seedsOf(server, tls)
  const hasCertificate = tls?.cert !== undefined
  const isNew = username !== undefined && (settings.secret ?? settings.token) === undefined && !hasCertificate
  const newSecret = isNew ? randomBytes(16).toString('base64url') : undefined
  try {
    if (newSecret !== undefined) await registerWith(newSecret, username!, servers, tls)
    return await connect({
      presence: settings.presence,
      broadcasts: settings.broadcasts,
      servers,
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

type Seed = string | { readonly host: string; readonly port: number }

/** Port 443 is usually that of an HTTP proxy, which passes on only WebSockets. */
function seedsOf({ hostname: host, port }: Endpoint, tls: ClientTls | undefined): Seed[] {
  const isHttps = port === 443 && tls !== undefined
  return [{ host, port }, ...(isHttps ? [`wss://${isIPv6(host) ? `[${host}]` : host}/`] : [])]
}

/** Registers a user and prints the password once, on stderr, to keep it out of redirected messages. */
async function registerWith(
  secret: string,
  username: string,
  servers: readonly Seed[],
  tls: ClientTls | undefined,
): Promise<void> {
  await register({ servers, username, secret, tls })
  process.stderr.write(`registered ${visibleText(username)} with the secret ${secret}\n`)
}
