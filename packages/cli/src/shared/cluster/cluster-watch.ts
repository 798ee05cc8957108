/** Polls the status of a local cluster's servers. */
import type { DialTls } from '@jwp/lines'
import {
  type NetworkView,
  StatusLines,
  walkNetwork,
  type AskStatus,
  type StatusTarget,
} from '@jwp/server/internal'
import type { LocalCluster } from './local-cluster.js'

export class ClusterWatch {
  readonly #cluster: LocalCluster
  readonly #lines: StatusLines

  /** @param tls TLS settings, or undefined for plain TCP */
  constructor(cluster: LocalCluster, tls?: DialTls) {
    this.#cluster = cluster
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
    const server = this.#cluster.plan.servers.find(({ port }) => port === target.port)
    if (server !== undefined && this.#cluster.isPaused(server.name)) throw new Error('it was stopped')
    return this.#lines.ask(target)
  }

  #targets(): StatusTarget[] {
    const { host } = this.#cluster.plan
    return this.#cluster.runningServers().map(({ port, secret }) => ({ host, port, secret }))
  }
}
