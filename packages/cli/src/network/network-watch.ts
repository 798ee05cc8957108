/** Polls the status of a local cluster's servers. */
import type { DialTls } from '@jwp/lines'
import { type NetworkView, StatusLines, walkNetwork, type AskStatus, type StatusTarget } from '@jwp/server'
import type { LocalNetwork } from './local-network.js'

export class NetworkWatch {
  readonly #network: LocalNetwork
  readonly #lines: StatusLines

  /** @param tls TLS settings, or undefined for plain TCP */
  constructor(network: LocalNetwork, tls?: DialTls) {
    this.#network = network
    this.#lines = new StatusLines(tls)
  }

  /** Queries every running server, and any others that they report. Never rejects. */
  look(): Promise<NetworkView> {
    return walkNetwork(this.#targets(), this.#ask)
  }

  close(): void {
    this.#lines.close()
  }

  /** Fails immediately for a paused server, instead of waiting for the timeout. */
  readonly #ask: AskStatus = async (target) => {
    const server = this.#network.plan.servers.find(({ port }) => port === target.port)
    if (server !== undefined && this.#network.isPaused(server.name)) throw new Error('it was stopped')
    return this.#lines.ask(target)
  }

  #targets(): StatusTarget[] {
    const { host } = this.#network.plan
    return this.#network.runningServers().map(({ port, secret }) => ({ host, port, secret }))
  }
}
