/**
 * A pool of status connections to the cluster's servers. They stay open between walks, so that frequent polling is
 * cheap.
 */
import type { ServerStatus } from '@jwp/protocol'
import type { DialTls } from '@jwp/lines'
import { StatusLine } from './status-line.js'
import type { AskStatus, StatusTarget } from './walk-network.js'

export class StatusLines {
  #lines = new Map<string, StatusLine>()

  /** @param tls TLS settings, or undefined for plain TCP */
  constructor(private readonly tls?: DialTls) {}

  /** Fetches a server's status, and reconnects first if its connection has failed. */
  readonly ask: AskStatus = (target): Promise<ServerStatus> => {
    const key = keyOf(target)
    let line = this.#lines.get(key)
    if (!line || line.hasFailed) {
      line = new StatusLine(target, this.tls)
      this.#lines.set(key, line)
    }
    return line.ask()
  }

  /** @internal An operator's query to a server that has just answered `ask`. */
  async query(target: StatusTarget, query: string, limitMs: number): Promise<string> {
    const line = this.#lines.get(keyOf(target))
    if (line === undefined) throw new Error('the request was cancelled')
    return line.query(query, limitMs)
  }

  close(): void {
    for (const line of this.#lines.values()) line.close()
    this.#lines.clear()
  }
}

const keyOf = ({ host, port, secret }: StatusTarget) => `${host}:${port} ${secret}`
