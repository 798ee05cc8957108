/** The options of `connect`. */
import { anonymous, type AckLevel } from '@jwp/protocol'
import { sessionFromText, type ClientLimits, type SavedSession } from '@jwp/client/core'
import type { ServerAddress } from './addresses.js'
import type { ClientTls } from './client-tls.js'
import { BadOption } from './errors.js'

/** The defaults are in `connectDefaults`. */
export interface ConnectOptions {
  /**
   * Seed servers: `'host:port'`, `{host, port}`, or the HTTP or WebSocket URL of a server or its proxy. One is
   * enough, since the rest are discovered. In a browser the default is the server that `client.js` was loaded from.
   */
  readonly servers?: ServerAddress | readonly ServerAddress[] | undefined
  /** With `false`, only `servers` are dialled. Use it behind a proxy, where the servers' own addresses are unreachable. */
  readonly discover?: boolean | undefined
  /** `anonymous` needs no secret. */
  readonly username?: string | undefined
  /** The password. A function is called at each login, so it can fetch the password from elsewhere. */
  readonly secret?: string | (() => string | Promise<string>) | undefined
  /**
   * Replaces `secret` with external authentication: a signed token, or any string that the authentication service
   * accepts. It also determines the user name. A function is called at each login, before the token expires (to renew
   * the login on the open connection), and with backoff after a token was rejected.
   */
  readonly token?: string | (() => string | Promise<string>) | undefined
  /**
   * When `send` resolves. `held`: a second server has a copy. `logged`: it is ordered in the log. `everywhere`: every
   * server of the cluster has it. A higher level is safer and slower.
   */
  readonly ackLevel?: AckLevel | undefined
  /**
   * The timeout for the first login, in milliseconds, or `Infinity`. On expiry `connect` throws `NotConnected`, and
   * nothing has been published. Later reconnects have no timeout. With `Infinity`, the first login also outlasts rejected
   * tokens from a `token` function.
   */
  readonly withinMs?: number | undefined
  /** Closes the connection immediately when aborted. */
  readonly signal?: AbortSignal | undefined
  /** How many unread broadcasts are buffered before the socket is paused. */
  readonly maxBuffered?: number | undefined
  /** How many bytes of unread broadcasts, as received on the wire, are buffered before the socket is paused. */
  readonly maxBufferedBytes?: number | undefined
  /**
   * Enables TLS (default: off). A server's certificate must name its host and be signed by `ca` (PEM), or with `{}` by
   * one of Node's default CAs. With `cert` and `key`, in Node, the client logs in under the certificate's common name.
   * A function is called before each connection attempt, so it can supply a renewed certificate. If a later call fails,
   * the last result is used, with a `'warning'` event.
   */
  readonly tls?: ClientTls | (() => ClientTls | Promise<ClientTls>) | undefined
  /** Tracks which users are online, in `'presence'` events and `connection.online`. It costs nothing when off. */
  readonly presence?: boolean | undefined
  /** Also receive messages without a topic. With `false`, the client receives only its subscriptions. */
  readonly broadcasts?: boolean | undefined
  /**
   * The name of this device, such as `'phone'`. Each of a user's devices has its own backlog of missed messages.
   * Connections without a device name share one.
   */
  readonly device?: string | undefined
  /**
   * A flow-control window for clients that cannot pause a socket, such as browsers: the server sends at most this many
   * messages beyond `maxBuffered`. Default: none, and the socket is paused instead.
   */
  readonly window?: number | undefined
  /**
   * The result of an earlier connection's `save()`, whose session this one continues. For anonymous clients; a named
   * user resumes with `device`.
   */
  readonly resume?: string | undefined
  /** For tuning: see `ClientLimits`. */
  readonly limits?: Partial<ClientLimits> | undefined
}

/** @throws BadOption if `resume` is not a saved session, or belongs to another user. */
export function savedSessionFrom({ resume }: ConnectOptions, username: string): SavedSession | undefined {
  if (resume === undefined) return undefined
  if (username !== anonymous) throw new BadOption(`resume: ${whyNotSaved}`)
  const session = sessionFromText(resume)
  if (session === undefined) throw new BadOption('resume: expected a value returned by connection.save()')
  return session
}

export const whyNotSaved = 'only anonymous sessions can be saved; named users resume with a device'

/** @throws BadOption when a name comes without its secret, or a device without a name. */
export function credentialsFrom(
  { username, secret, token, device }: ConnectOptions,
  tls: ClientTls | undefined,
): {
  /** The user name, or empty if the token or certificate determines it. */
  username: string
  secret: ConnectOptions['secret']
  token: ConnectOptions['token']
} {
  if (token !== undefined) {
    if (secret !== undefined) throw new BadOption('token: pass either a token or a secret, not both')
    if (token === '' && tls?.cert === undefined) throw new BadOption('token is empty')
    if (username === anonymous) throw new BadOption(`token: not allowed for ${anonymous}; omit the username`)
    return { username: username ?? '', secret, token }
  }
  if (tls?.cert !== undefined && secret === undefined) {
    if (username === anonymous)
      throw new BadOption(`tls.cert: not allowed for ${anonymous}; omit the username`)
    return { username: username ?? '', secret, token }
  }
  if (username === undefined || username === anonymous) {
    if (device !== undefined) throw new BadOption(`device: not allowed for ${anonymous}; pass a username`)
    return { username: anonymous, secret: undefined, token }
  }
  if (secret === undefined || secret === '')
    throw new BadOption(`secret: required for ${username}; pass the password, or register the user first`)
  return { username, secret, token }
}
