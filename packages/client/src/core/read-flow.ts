/**
 * Read-side flow control. When the receive queue is full, the socket is paused, which holds up only this client's
 * server. But acknowledgements arrive behind the unread messages, and the code that awaits one may be the reader
 * itself. So while an acknowledgement is pending, the client keeps reading, drops messages that do not fit, and
 * refetches them later. The same holds for answers to SUBSCRIBE and replies to requests.
 *
 * With a flow-control window, the socket is always read, and overflow is kept because the window bounds it. A
 * connection that starts with a full queue drops messages instead, or each reconnect would add another window.
 */
export class ReadFlow {
  #isFull = false
  #hasWindow = false
  #hasBegunFull = false
  #isPaused = false
  #hasSkipped = false
  /** Whether the program awaits a reply to a request. */
  areAnswersAwaited = false
  /** The queues are full by count but not by bytes, so they can still buffer the messages that precede a reply. */
  hasReserve = false

  /** Whether the receive queue is full because the program reads too slowly. */
  get isFull(): boolean {
    return this.#isFull
  }

  set isFull(isFull: boolean) {
    this.#isFull = isFull
    this.#hasBegunFull &&= isFull
  }

  /** Whether incoming messages must be dropped. */
  get mustSkip(): boolean {
    if (!this.#isFull || (this.hasReserve && !this.#hasSkipped)) return false
    return !this.#hasWindow || this.#hasBegunFull || this.areAnswersAwaited || this.#hasSkipped
  }

  /** Whether to return window credit to the server: the queue has capacity, or a reply is awaited. */
  get mustReturn(): boolean {
    return !this.#isFull || this.areAnswersAwaited
  }

  /** Whether messages were dropped on this connection. If so, later ones do not advance the client's log position. */
  get hasSkipped(): boolean {
    return this.#hasSkipped
  }

  skip(): void {
    this.#hasSkipped = true
  }

  /** Resets the state for a new connection, which starts unpaused. */
  begin(): void {
    this.#hasWindow = false
    this.#isPaused = false
    this.#hasSkipped = false
  }

  /** Records that the server honours the flow-control window on this connection. */
  openWindow(): void {
    this.#hasWindow = true
    this.#hasBegunFull = this.#isFull
  }

  /** Whether to pause or resume the socket; undefined for no change. */
  adjust(isAwaiting: boolean): 'pause' | 'resume' | undefined {
    const shouldPause = this.#isFull && !this.#hasWindow && !isAwaiting && !this.areAnswersAwaited
    if (shouldPause === this.#isPaused) return undefined
    this.#isPaused = shouldPause
    return shouldPause ? 'pause' : 'resume'
  }
}
