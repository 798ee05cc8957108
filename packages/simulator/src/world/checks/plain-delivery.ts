/**
 * Checks the guarantees for a plain client, within one connection: no duplicates, and each sender's messages in order.
 * An anonymous client also misses no message from a sender with a session.
 */
import type { Observer } from '../observers.js'
import type { PlainClient } from '../processes/plain-client.js'
import type { Accuse } from './violation.js'

export class PlainDelivery implements Observer {
  /** For each client: its current connection, and the last message number received from each sender on it. */
  readonly #heard = new Map<PlainClient, { life: number; last: Map<string, number> }>()
  readonly #accuse: Accuse
  deliveries = 0

  constructor(accuse: Accuse) {
    this.#accuse = accuse
  }

  plainDelivered(client: PlainClient, text: string): void {
    this.deliveries++
    const space = text.indexOf(' ')
    const voice = text.slice(0, space)
    const n = Number(text.slice(text.lastIndexOf(' ') + 1))
    let heard = this.#heard.get(client)
    if (heard?.life !== client.life) this.#heard.set(client, (heard = { life: client.life, last: new Map() }))
    const last = heard.last.get(voice)
    heard.last.set(voice, n)
    if (last === undefined) return
    // Numbers may skip in two cases: a plain sender does not resend what a crashed server lost, and a returning named
    // user gets its backlog but not what was published while it was offline.
    const mayJump = voice.includes('/') || client.options.username !== undefined
    const isFine = mayJump ? n > last : n === last + 1
    if (!isFine) {
      this.#accuse(
        'plain clients get each message once, in order',
        `${client.voice} got "${text}" after number ${last}`,
      )
    }
  }
}
