/**
 * In strict mode, the connections whose client has connected at another server, while their own server has not logged
 * their end. That server may still hold their messages, and sends them to the root when it returns.
 *
 * Each server derives this from the entries that it applies. It is not replicated, so it needs no feature level.
 */
import { epochNumber, type Epoch, type LogEntry, type PublisherId } from '@jwp/protocol'
import type { SessionRow } from './rows.js'

/** A server that has died never logs the ends, so the longest silent servers are forgotten beyond these limits. */
const [maxServers, maxConnections] = [128, 50_000]

export interface Superseded {
  readonly stamp: number
  readonly clientId: string
  /** The last term in which the connection's server was known to be in the cluster. */
  readonly term: number
  /** False if the root has ended the connection, and its client has not connected since. */
  hasSuccessor: boolean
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
    return this.#of(key).some((each) => each.stamp === stamp && each.hasSuccessor)
  }

  /** Call for each `session` entry. */
  heard({ publisher, epoch }: Pick<LogEntry, 'epoch' | 'publisher'>): void {
    const server = this.#serverOf(publisher)
    server.epoch = epoch
    this.#servers.delete(publisher)
    this.#servers.set(publisher, server)
  }

  /** A connection at another server has taken over this row's session. */
  takenOver(key: string, row: SessionRow): void {
    this.#add(key, row, true)
  }

  /** The root has ended this row's connection, which may still be open. */
  lost(key: string, row: SessionRow): void {
    this.#add(key, row, false)
  }

  /** The session has a new connection. */
  connected(key: string): void {
    for (const each of this.#of(key)) each.hasSuccessor = true
  }

  /** A connection that the root had ended has turned out to be open. */
  rejoined(server: PublisherId, key: string): void {
    const connections = this.#servers.get(server)?.connections
    if (connections?.get(key)?.hasSuccessor === false) connections.delete(key)
  }

  /** The server has logged the end of a connection, and so all of its messages. */
  ended(server: PublisherId, key: string, stamp: number): void {
    const connections = this.#servers.get(server)?.connections
    if (connections?.get(key)?.stamp === stamp) connections.delete(key)
  }

  #of(key: string): Superseded[] {
    return [...this.#servers.values()].flatMap(({ connections }) => connections.get(key) ?? [])
  }

  #add(key: string, { home, stamp, clientId }: SessionRow, hasSuccessor: boolean): void {
    const { epoch, connections } = this.#serverOf(home)
    connections.set(key, {
      stamp,
      clientId,
      term: epoch === undefined ? 1 : epochNumber(epoch),
      hasSuccessor,
    })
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
