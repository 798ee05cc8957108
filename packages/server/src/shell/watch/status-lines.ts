/**
 * A pool of status connections to the cluster's servers. They stay open between walks, so that frequent polling is
 * cheap.
 */
import type { ServerStatus } from '@jwp/protocol'
import type { DialTls } from '@jwp/lines'
import { StatusConnection } from './status-connection.js'
import type { AskStatus, StatusTarget } from './walk-network.js'

export class StatusLines {
  #connections = new Map<string, StatusConnection>()

  /** @param tls TLS settings, or undefined for plain TCP */
  constructor(private readonly tls?: DialTls) {}

  /** Fetches a server's status, and reconnects first if its connection has failed. */
  readonly ask: AskStatus = (target): Promise<ServerStatus> => {
    const key = keyOf(target)
    let connection = this.#connections.get(key)
    if (!connection || connection.hasFailed) {
      connection = new StatusConnection(target, this.tls)
      this.#connections.set(key, connection)
    }
    return connection.ask()
  }

  /** @internal An operator's query to a server that has just answered `ask`. */
  async query(target: StatusTarget, query: string, limitMs: number): Promise<string> {
    const connection = this.#connections.get(keyOf(target))
    if (connection === undefined) throw new Error('the request was cancelled')
    return connection.query(query, limitMs)
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close()
    this.#connections.clear()
  }
}

const keyOf = ({ host, port, secret }: StatusTarget) => `${host}:${port} ${secret}`
