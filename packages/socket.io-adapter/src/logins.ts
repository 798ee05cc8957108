/**
 * Fingerprints of clients' credentials, which tie a session to its login. They are needed because a Socket.IO client
 * keeps presenting its old session id after a logout, even when another user logs in.
 */
import { randomUUID } from 'node:crypto'
import type { Namespace, Socket } from 'socket.io'
import { hookLogins } from './internals.js'
import { hashOf } from './messages.js'

/** Engine.IO's query parameters, which change with each connection. */
const engineParameters = ['EIO', 'b64', 'sid', 't', 'transport']
/** Load balancers and analytics change these without a new login, some of them at every request. */
const changingCookies = /^(AWS[AE]LB\w*|ARRAffinity\w*|GCLB|INGRESSCOOKIE|SERVERID|route|io|__cf\w*|_ga\w*)=/

function fingerprintOf(auth: object, request: Socket['request'] | undefined): string {
  const { authorization, cookie = '' } = request?.headers ?? {}
  const cookies = cookie.split(/; */).filter((each) => each !== '' && !changingCookies.test(each))
  const query = new URLSearchParams(request?.url?.replace(/^[^?]*/, ''))
  for (const name of engineParameters) query.delete(name)
  try {
    return hashOf(
      JSON.stringify([{ ...auth, pid: undefined, offset: undefined }, authorization, cookies.sort()]),
      String(query),
    )
  } catch {
    // The credentials are nested too deeply to hash, so give them a fingerprint that matches no other.
    return randomUUID()
  }
}

export class Logins {
  readonly #bySocket = new WeakMap<Socket, string>()
  #current = ''

  constructor(nsp: Namespace) {
    hookLogins(nsp, (auth, request) => {
      const fingerprint = (this.#current = fingerprintOf(auth, request))
      return (socket) => this.#bySocket.set(socket, fingerprint)
    })
  }

  /**
   * The fingerprint of a socket's credentials. It is stored in the log, so it is salted with the private session id.
   * @param socket by default, the one that Socket.IO is about to create
   */
  of(pid: string, socket?: Socket): string {
    return hashOf(pid, socket === undefined ? this.#current : (this.#bySocket.get(socket) ?? ''))
  }
}
