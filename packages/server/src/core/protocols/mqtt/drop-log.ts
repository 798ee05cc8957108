/** Counts and logs the messages and wills that are dropped, or delivered without being retained. */
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from '../../broker/common/client-outbox.js'
import { isBridgeState } from './receiving.js'
import type { Rejection } from './refusals.js'

/**
 * Dropped bridge state messages are logged rarely: every bridge sends them, even if its operator does not want them.
 */
const bridgeStatesEveryMs = 3_600_000

export class DropLog {
  dropped = 0
  /** What has been logged for each connection. */
  readonly #logged = new WeakMap<object, Set<string>>()
  #bridgeStatesMs = -Infinity

  constructor(private readonly needs: Pick<Shared, 'time'> & { readonly outbox: ClientOutput }) {}

  /**
   * Records a dropped or unretained message. Each kind of warning is logged once per connection, except those for
   * bridge states, which are logged once an hour across all connections.
   */
  add(
    from: { readonly clientId: string },
    what: 'a message' | 'the will',
    topic: string,
    why: Rejection,
  ): void {
    if (why.isDelivered !== true) this.dropped++
    const kind = why.isDelivered === true ? `delivered but did not retain ${what}` : `dropped ${what}`
    this.#log(from, kind, topic, why.info)
  }

  /** Logs a will that is accepted although the ACLs deny it. */
  addDeniedWill(from: { readonly clientId: string }, topic: string, info: string): void {
    this.#log(from, 'the ACLs deny the will', topic, info)
  }

  #log(from: { readonly clientId: string }, kind: string, topic: string, info: string): void {
    const { outbox, time } = this.needs
    if (isBridgeState(topic)) {
      if (time.nowMs < this.#bridgeStatesMs) return
      this.#bridgeStatesMs = time.nowMs + bridgeStatesEveryMs
    } else {
      const logged = this.#logged.get(from) ?? new Set()
      if (logged.has(kind)) return
      this.#logged.set(from, logged.add(kind))
    }
    const quotedId = JSON.stringify(from.clientId.slice(0, 64))
    outbox.report({ event: 'warning', info: `${kind} of the MQTT client ${quotedId}: ${info}` })
  }

  addUnread(clientId: string, count: number): void {
    this.dropped += count
    const quotedId = JSON.stringify(clientId.slice(0, 64))
    const info = `dropped ${count} waiting messages of the MQTT client ${quotedId}: its connection was closed before their turn`
    this.needs.outbox.report({ event: 'warning', info })
  }
}
