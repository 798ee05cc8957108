/**
 * Read-side flow control. When the receive queue is full, the socket is paused, which holds up only this client's
 * server. But acknowledgements arrive behind the unread messages, and the program may read no more until it gets one.
 * To avoid that deadlock, the client keeps reading while an acknowledgement is pending, drops messages that do not fit,
 * and refetches them later. The same holds for answers to SUBSCRIBE and replies to requests.
 *
 * With credit-based flow control, the socket is always read. Messages that overflow the queue are kept, because the
 * server sends at most one window of them. A connection that starts with a full queue drops them instead, or each
 * reconnect would add another window of messages.
 */
export class ReadFlow {
  #isFull = false
  #hasWindow = false
  #hasBegunFull = false
  #isPaused = false
  #hasSkipped = false
  /** Whether the program awaits a reply to a request. */
  areAnswersAwaited = false
  /**
   * Whether the receive queues have reached their message limit but not their byte limit. They can then still buffer
   * the messages that arrive ahead of an awaited reply.
   */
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

  /**
   * Whether to give the server flow-control credit for more messages. That is done if the receive queue has capacity,
   * or the program awaits the reply to a request.
   */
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
