/** @jwp/socket.io-adapter: joins Socket.IO servers through a JWP cluster. */
import type { Connection } from '@jwp/client'
import type { Namespace, Server } from 'socket.io'
import type { Adapter } from 'socket.io-adapter'
import { JwpAdapter } from './adapter.js'
import { Link } from './link.js'

export interface AdapterOptions {
  /** The topic below which the adapter works. Servers with one prefix form one application (default: `socket.io`). */
  readonly prefix?: string | undefined
  /** How long requests and the steps of a recovery wait for the cluster (default: 5,000). */
  readonly requestTimeoutMs?: number | undefined
  /** Called for each failure that has no caller to reject (default: `process.emitWarning`). */
  readonly onError?: ((error: Error) => void) | undefined
}

/**
 * The connection remains the caller's: close it after the Socket.IO server.
 * @throws TypeError for an invalid argument
 * @example new Server({ adapter: createAdapter(await connect({ servers })), connectionStateRecovery: {} })
 */
export function createAdapter(
  connection: Connection,
  options: AdapterOptions = {},
): (nsp: Namespace) => Adapter {
  const { prefix = 'socket.io', requestTimeoutMs = 5_000 } = options
  const { onError = (error: Error): void => process.emitWarning(error) } = options
  if (typeof (connection as Partial<Connection> | undefined)?.subscribe !== 'function')
    throw new TypeError('createAdapter: pass the result of `await connect()`')
  if (typeof prefix !== 'string' || !/^[\w.:-]{1,48}(\/[\w.:-]{1,48}){0,3}$/.test(prefix))
    throw new TypeError(
      'createAdapter: prefix must be 1 to 4 topic levels of up to 48 letters, digits or _.:-',
    )
  if (!Number.isInteger(requestTimeoutMs) || requestTimeoutMs < 1 || requestTimeoutMs >= 2 ** 31)
    throw new TypeError('createAdapter: requestTimeoutMs must be a positive 32-bit integer')
  if (typeof onError !== 'function') throw new TypeError('createAdapter: onError must be a function')

  const links = new WeakMap<Server, Link>()
  // Socket.IO calls it with `new`, which rules out an arrow function.
  return function (nsp: Namespace): Adapter {
    if (links.get(nsp.server)?.isOpen !== true)
      links.set(nsp.server, new Link(connection, { prefix, requestTimeoutMs, onError }))
    return new JwpAdapter(nsp, links.get(nsp.server)!)
  }
}
