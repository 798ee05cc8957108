/** How to connect. */
import { anonymous, type AckLevel } from '@jwp/protocol'
import { sessionFromText, type ClientLimits, type SavedSession } from '@jwp/client/core'
import type { ClientTls, DialTls } from '@jwp/lines'
import type { ServerAddress } from './addresses.js'
import { BadOption } from './errors.js'
import { dialTlsOf } from './platform.js'

/** What holds where nothing is said is in `connectDefaults`. */
export interface ConnectOptions {
  /**
   * Servers to begin with: `'host:port'`, `{host, port}`, or the `ws://` or `wss://` URL of a server or of a proxy in front
   * of them. One is enough: the others are learned from it. In a browser the default is where `client.js` was loaded from.
   */
  readonly servers?: ServerAddress | readonly ServerAddress[]
  /** `anonymous` needs no secret. */
  readonly username?: string | undefined
  /** A function is asked at each login: it may fetch a secret that is not kept here. */
  readonly secret?: string | (() => string | Promise<string>) | undefined
  /**
   * In place of a secret, where accounts are kept outside of the network: a signed token, or what its keeper
   * understands. It tells the user name, too. A function is called at each login, before the token expires (to renew
   * the login on the open connection), and with backoff after a token was rejected.
   */
  readonly token?: string | (() => string | Promise<string>) | undefined
  /**
   * When `send` resolves. `held`: a second server keeps it. `logged`: it has its place in the order.
   * `everywhere`: every server of the network has it. Higher is safer and later.
   */
  readonly ackLevel?: AckLevel | undefined
  /**
   * How long to wait for a server that lets us in, in milliseconds; then `connect` throws `NotConnected`, and nothing has
   * been published. Later losses of a server have no deadline. `Infinity` waits for ever.
   */
  readonly withinMs?: number | undefined
  /** Ends the connection, at once. */
  readonly signal?: AbortSignal | undefined
  /** Broadcasts that may wait for a slow reader before the socket is paused. */
  readonly maxBuffered?: number | undefined
  /** The same in bytes, as they came over the wire. */
  readonly maxBufferedBytes?: number | undefined
  /**
   * Speak TLS, and trust servers whose certificate names their host and is signed by `ca` (PEM); `{}`: by the CAs
   * that this system trusts. Needed if the servers speak TLS (default: plain). With `cert` and `key`, in Node, the client
   * logs in under the certificate's common name.
   */
  readonly tls?: ClientTls | undefined
  /** Ask which users come and go: `'presence'` events, and `connection.online`. Without, it costs nothing. */
  readonly presence?: boolean | undefined
  /** Take what has no topic as well. `false`: this client gets what it subscribes to, and nothing else. */
  readonly broadcasts?: boolean | undefined
  /**
   * A name for this device of the user, such as `'phone'`: each device gets what it has missed itself. Programs without
   * one share what is owed to the user.
   */
  readonly device?: string | undefined
  /**
   * For readers that cannot pause a socket, such as pages in a browser: the server sends at most so many activities that
   * this client has no room for yet. They wait here, beyond `maxBuffered`. Default: the socket is paused instead.
   */
  readonly window?: number | undefined
  /**
   * What `save()` of an earlier connection has given: this one goes on where that one was. For anonymous clients; a
   * user's `device` has that by itself.
   */
  readonly resume?: string | undefined
  /** For tuning: see `ClientLimits`. */
  readonly limits?: Partial<ClientLimits> | undefined
}

/** @throws BadOption for a text that no connection has saved, or that is for somebody else. */
export function savedSessionFrom({ resume }: ConnectOptions, username: string): SavedSession | undefined {
  if (resume === undefined) return undefined
  if (username !== anonymous) throw new BadOption(`resume: ${whyNotSaved}`)
  const session = sessionFromText(resume)
  if (session === undefined) throw new BadOption('resume: expected a value returned by connection.save()')
  return session
}

export const whyNotSaved = 'only anonymous sessions can be saved; named users resume with a device'

/** @throws BadOption for invalid PEM, or a key that is not the certificate's. */
export function dialTlsFrom(tls: ClientTls | undefined): DialTls | undefined {
  try {
    return dialTlsOf(tls)
  } catch (error) {
    const what =
      tls?.cert === undefined ? 'tls.ca is not a certificate' : 'invalid tls.cert, tls.key or tls.ca'
    throw new BadOption(`${what}: ${(error as Error).message}`)
  }
}

/** @throws BadOption when a name comes without its secret, or a device without a name. */
export function credentialsFrom({ username, secret, token, device, tls }: ConnectOptions): {
  /** Empty: the token or certificate tells. */
  username: string
  secret: ConnectOptions['secret']
  token: ConnectOptions['token']
} {
  if (token !== undefined) {
    if (secret !== undefined) throw new BadOption('token: pass either a token or a secret, not both')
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
