/**
 * In strict mode, the connections whose client has connected at another server, while their own server has not logged
 * their end. That server may still hold their messages, and sends them to the root when it returns.
 *
 * Each server derives this from the entries that it applies. It is not replicated, so it needs no feature level.
 */
import {
  epochNumber,
  ticksPerMs,
  type Epoch,
  type LogEntry,
  type PublisherId,
  type Timestamp,
} from '@jwp/protocol'
import type { SessionRow } from './rows.js'

/**
 * How long a server that has not been declared gone gets to log a connection's last messages. A client need not wait for
 * their acknowledgements before it disconnects and connects elsewhere.
 */
const graceTicks = 1_000 * ticksPerMs
/** A server that has died never logs the ends, so the longest silent servers are forgotten beyond these limits. */
const [maxServers, maxConnections] = [128, 50_000]

export interface Superseded {
  readonly stamp: number
  readonly clientId: string
  /** The last term in which the connection's server was known to be in the cluster. */
  readonly term: number
  /** From when its messages are late. Infinity if the root has ended it, and its client has not connected since. */
  from: Timestamp
}

interface Server {
  /** The term of the server's last `session` entry, if this server has applied one. */
  epoch?: Epoch
  /** By session. */
  readonly connections: Map<string, Superseded>
}

export class SupersededConnections {
  /** The longest silent server comes first. */
  readonly #servers = new Map<PublisherId, Server>()

  /** This server's superseded connections, by session. */
  at(server: PublisherId): ReadonlyMap<string, Superseded> | undefined {
    return this.#servers.get(server)?.connections
  }

  has(key: string, stamp: number): boolean {
    return this.#of(key).some((each) => each.stamp === stamp && each.from < Infinity)
  }

  /** Call for each `session` entry. */
  heard({ publisher, epoch }: Pick<LogEntry, 'epoch' | 'publisher'>): void {
    const server = this.#serverOf(publisher)
    server.epoch = epoch
    this.#servers.delete(publisher)
    this.#servers.set(publisher, server)
  }

  /** A connection at another server has taken over this row's session. */
  takenOver(key: string, row: SessionRow, at: Timestamp, isServerGone: boolean): void {
    this.#add(key, row, isServerGone ? at : at + graceTicks)
  }

  /** The server has been declared gone, which ends its time to log the last messages. */
  gone(server: PublisherId, at: Timestamp): void {
    for (const each of this.at(server)?.values() ?? [])
      if (each.from < Infinity) each.from = Math.min(each.from, at)
  }

  /** The root has ended this row's connection, which may still be open. */
  lost(key: string, row: SessionRow): void {
    this.#add(key, row, Infinity)
  }

  /** The session has a new connection. */
  connected(key: string, at: Timestamp): void {
    for (const each of this.#of(key)) if (each.from === Infinity) each.from = at
  }

  /** A connection that the root had ended has turned out to be open. */
  rejoined(server: PublisherId, key: string): void {
    const connections = this.#servers.get(server)?.connections
    if (connections?.get(key)?.from === Infinity) connections.delete(key)
  }

  /** The server has logged the end of a connection, and so all of its messages. */
  ended(server: PublisherId, key: string, stamp: number): void {
    const connections = this.#servers.get(server)?.connections
    if (connections?.get(key)?.stamp === stamp) connections.delete(key)
  }

  #of(key: string): Superseded[] {
    return [...this.#servers.values()].flatMap(({ connections }) => connections.get(key) ?? [])
  }

  #add(key: string, { home, stamp, clientId }: SessionRow, from: Timestamp): void {
    const { epoch, connections } = this.#serverOf(home)
    connections.set(key, { stamp, clientId, term: epoch === undefined ? 1 : epochNumber(epoch), from })
    let count = [...this.#servers.values()].reduce((sum, server) => sum + server.connections.size, 0)
    for (const server of this.#servers.values())
      for (const oldest of server.connections.keys()) {
        if (count-- <= maxConnections) return
        server.connections.delete(oldest)
      }
  }

  #serverOf(publisher: PublisherId): Server {
    const server = this.#servers.get(publisher) ?? { connections: new Map() }
    if (this.#servers.set(publisher, server).size > maxServers)
      this.#servers.delete(this.#servers.keys().next().value!)
    return server
  }
}
