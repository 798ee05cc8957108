/**
 * Credit-based flow control, for browsers, which cannot pause a socket. The server sends at most one window of messages
 * for which the client has not returned credit. Credit is returned while the receive queue has capacity. Messages
 * already in transit when it fills are kept, which adds at most one window.
 */
export class WindowCredit {
  /** The window in messages, or undefined if the socket is paused instead. */
  readonly #window: number | undefined
  #unreturned = 0

  constructor(window: number | undefined) {
    this.#window = window
  }

  /** Resets the count for a new connection. */
  begin(): void {
    this.#unreturned = 0
  }

  arrived(): void {
    this.#unreturned++
  }

  /** The credit to return now, or 0. Returning half a window at a time saves commands without stalling the server. */
  take(mustReturn: boolean): number {
    if (this.#window === undefined || !mustReturn || this.#unreturned < this.#window / 2) return 0
    const count = this.#unreturned
    this.#unreturned = 0
    return count
  }
}
