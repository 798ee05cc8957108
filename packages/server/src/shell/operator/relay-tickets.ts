/**
 * Single-use credentials with which another server relays an operator's request to this one. It gets a ticket over a
 * link, so the operator token stays off the network between the servers, and may differ between them.
 */
import { randomBytes } from 'node:crypto'

const lifeMs = 10_000
const maxTickets = 1_000

export class RelayTickets {
  /** When each ticket expires, oldest first. */
  readonly #endsMs = new Map<string, number>()

  issue(): string {
    if (this.#endsMs.size >= maxTickets) this.#endsMs.delete(this.#endsMs.keys().next().value!)
    const ticket = randomBytes(24).toString('base64url')
    this.#endsMs.set(ticket, performance.now() + lifeMs)
    return ticket
  }

  /** Whether this is a valid ticket, which it is no longer afterwards. */
  redeem(ticket = ''): boolean {
    const endMs = this.#endsMs.get(ticket)
    this.#endsMs.delete(ticket)
    return endMs !== undefined && performance.now() <= endMs
  }
}
