/** @jwp/socket.io-adapter: joins Socket.IO servers through a JWP cluster. */
import type { Connection } from '@jwp/client'
import type { Namespace, Server } from 'socket.io'
import type { Adapter } from 'socket.io-adapter'
import { JwpAdapter } from './adapter.js'
import { Link } from './link.js'
import { settingsOf, type AdapterOptions } from './settings.js'

export { createEmitter, type Emitter } from './emitter.js'
export type { AdapterOptions }

/** The type of `io.of('/').adapter`. */
export interface ClusterAdapter extends Adapter {
  /** The namespace's rooms on all servers, including the room that each socket has under its id. */
  allRooms(): Promise<Set<string>>
}

/**
 * The connection remains the caller's: close it after the Socket.IO server.
 * @throws TypeError for an invalid argument
 * @example new Server({ adapter: createAdapter(await connect({ servers })), connectionStateRecovery: {} })
 */
export function createAdapter(
  connection: Connection,
  options: AdapterOptions = {},
): (nsp: Namespace) => ClusterAdapter {
  const settings = settingsOf('createAdapter', connection, options)
  const links = new WeakMap<Server, Link>()
  // Socket.IO calls it with `new`, which rules out an arrow function.
  return function (nsp: Namespace): ClusterAdapter {
    return new JwpAdapter(nsp, () => {
      if (links.get(nsp.server)?.isOpen !== true) links.set(nsp.server, new Link(connection, settings))
      return links.get(nsp.server)!
    })
  }
}
