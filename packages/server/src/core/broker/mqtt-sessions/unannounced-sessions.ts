/**
 * The new persistent sessions of which no client has been told yet. A connection can begin a session and end before its
 * CONNACK, for example while its server has no parent. The next connection must then get Session Present = 0 instead,
 * or its client would rely on the subscriptions of a session that is gone.
 *
 * A CONNACK can also be lost on its way. So after a session has ended for missed messages, which its client cannot
 * expect, Session Present stays 0 until the client has used the new session.
 *
 * Each server derives this from the entries that it applies. It is not replicated, so it needs no feature level.
 */
import type { Operation } from './rows.js'

/** At about 300 bytes each. Most sessions leave the table within a round trip, when they subscribe. */
const maxSessions = 20_000
const maxConnections = 16

export class UnannouncedSessions {
  /** By session: the stamps of those connections since its start that may have got a CONNACK. */
  readonly #connections = new Map<string, number[]>()
  readonly #lost = new Set<string>()

  /** Whether this connection must get Session Present = 0, although another one has begun the session. */
  isFirst(key: string, stamp: number): boolean {
    return this.#lost.has(key) || this.#connections.get(key)?.every((each) => each === stamp) === true
  }

  began(key: string, stamp: number): void {
    this.#connections.set(key, [stamp])
    if (this.#connections.size > maxSessions) this.forget(this.#connections.keys().next().value!)
  }

  /** Call when a session has ended because it missed messages. */
  lost(key: string): void {
    if (this.#lost.add(key).size > maxSessions) this.#lost.delete(this.#lost.values().next().value!)
  }

  /** Call before a session's operation is applied. */
  note(operation: Operation): void {
    const { does, key, stamp } = operation
    if (does === 'connect' && operation.isAgain !== true) this.#connected(key, stamp)
    else if (does === 'end' && operation.isUnanswered === true) this.#endedUnanswered(key, stamp)
    else if (does === 'lose' || (does === 'end' && operation.reason !== 'normal'))
      this.#connections.delete(key)
    else if (does !== 'progress') this.forget(key)
  }

  #connected(key: string, stamp: number): void {
    if ((this.#connections.get(key)?.push(stamp) ?? 0) > maxConnections) this.forget(key)
  }

  #endedUnanswered(key: string, stamp: number): void {
    const others = this.#connections.get(key)?.filter((each) => each !== stamp)
    if (others !== undefined) this.#connections.set(key, others)
  }

  /** Call when a client may know of the session, or the session ends. */
  forget(key: string): void {
    this.#connections.delete(key)
    this.#lost.delete(key)
  }

  clear(): void {
    this.#connections.clear()
    this.#lost.clear()
  }
}
