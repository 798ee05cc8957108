/**
 * Queues CONNECTs that need a password or token check. The broker refuses logins beyond its limits, and expects a
 * prompt retry, which MQTT devices do not make. Addresses take turns, so that one fleet does not delay the others.
 */

/**
 * Limits on concurrent logins, well below those of the login guard and the hashing queue, which other protocols share.
 */
const maxRunning = 64
const maxRunningPerAddress = 32

export interface QueuedLogin {
  readonly address: string
  start(): void
}

export class LoginQueue {
  readonly #running = new Set<QueuedLogin>()
  /** The waiting logins by address, in round-robin order. */
  readonly #waiting = new Map<string, Set<QueuedLogin>>()

  add(login: QueuedLogin): void {
    const { address } = login
    if (this.#waiting.size === 0 && this.#hasCapacityFor(address)) this.#start(login)
    else this.#waiting.set(address, (this.#waiting.get(address) ?? new Set<QueuedLogin>()).add(login))
  }

  /** Call when the login is decided, or its client has left. */
  remove(login: QueuedLogin): void {
    this.#running.delete(login)
    const logins = this.#waiting.get(login.address)
    if (logins?.delete(login) === true && logins.size === 0) this.#waiting.delete(login.address)
  }

  /** Starts as many waiting logins as the limits allow. */
  advance(): void {
    // Round robin: re-inserting an address moves it to the end of the map, where this loop visits it again.
    for (const [address, logins] of this.#waiting) {
      if (this.#running.size >= maxRunning) return
      if (!this.#hasCapacityFor(address)) continue
      const [login] = logins
      logins.delete(login!)
      this.#waiting.delete(address)
      if (logins.size > 0) this.#waiting.set(address, logins)
      this.#start(login!)
    }
  }

  #hasCapacityFor(address: string): boolean {
    let count = 0
    for (const login of this.#running) if (login.address === address) count++
    return count < maxRunningPerAddress && this.#running.size < maxRunning
  }

  #start(login: QueuedLogin): void {
    this.#running.add(login)
    login.start()
  }
}
