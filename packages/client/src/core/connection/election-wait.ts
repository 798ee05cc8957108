/**
 * In strict mode, servers refuse logins while they elect a root, and the old root may be frozen: it accepts connections
 * and never answers. So while a server refuses for this reason, the client waits only briefly at the others, and returns
 * to that server in between.
 */
import type { Endpoint } from '@jwp/protocol'
import { endpointKey } from './endpoint-key.js'
import type { ClientLimits } from '../common/options.js'

/** A proxy may have passed one attempt to the frozen server. */
const maxTimeouts = 2
/**
 * One attempt in this many gets its full time, about once a minute: the refusing server may be in a minority, and the
 * others merely slow. The number is prime, so that each of them gets its turn.
 */
const fullAttemptEvery = 19

export class ElectionWait {
  /** The last server that refused, with the duration of that attempt and its timeouts since. */
  #server: { readonly endpoint: Endpoint; readonly tookMs: number; timeouts: number } | undefined
  #timeouts = 0

  constructor(private readonly limits: Pick<ClientLimits, 'connectWithinMs' | 'silenceLimitMs'>) {}

  /** The server to try after a timeout or a pause. */
  get endpoint(): Endpoint | undefined {
    return this.#server?.endpoint
  }

  /** The upper bound of the timeout for a dial or a login. */
  get limitMs(): number {
    if (this.#server === undefined || (this.#timeouts + 1) % fullAttemptEvery === 0) return Infinity
    return Math.max(this.limits.silenceLimitMs, this.limits.connectWithinMs, 2 * this.#server.tookMs)
  }

  refused(endpoint: Endpoint, tookMs: number): void {
    this.#server = { endpoint, tookMs, timeouts: 0 }
  }

  timedOut(endpoint: Endpoint): void {
    const server = this.#server
    if (server === undefined) return
    this.#timeouts++
    if (endpointKey(endpoint) === endpointKey(server.endpoint) && ++server.timeouts >= maxTimeouts) this.end()
  }

  end(): void {
    this.#server = undefined
    this.#timeouts = 0
  }
}
