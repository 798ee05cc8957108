/**
 * Flow control of what is read. Without room for more broadcasts the socket is not read: only this client's server
 * waits. But acknowledgements of this client's own messages come behind those broadcasts, and the program that awaits
 * one may be the reader itself. So while an acknowledgement is due, the client reads on, throws away what has no room,
 * and fetches it again later. The same holds for the answers to SUBSCRIBE, and to requests.
 *
 * With a window the socket is always read. What comes when there is no room any more is kept: the window bounds it. Only a
 * connection that begins without room throws things away, or each new one would bring another window.
 */
export class ReadFlow {
  #isFull = false
  #hasWindow = false
  #hasBegunFull = false
  #isPaused = false
  #hasSkipped = false
  /** The program waits for what another client says. */
  areAnswersAwaited = false
  /** The queues are full by count, and can still take what stands before a reply. */
  hasReserve = false

  /** The program that reads is behind: there is no room. */
  get isFull(): boolean {
    return this.#isFull
  }

  set isFull(isFull: boolean) {
    this.#isFull = isFull
    this.#hasBegunFull &&= isFull
  }

  /** What comes now is not kept. */
  get mustSkip(): boolean {
    if (!this.#isFull || (this.hasReserve && !this.#hasSkipped)) return false
    return !this.#hasWindow || this.#hasBegunFull || this.areAnswersAwaited || this.#hasSkipped
  }

  /** The server has to go on: what comes needs no room. */
  get mustReturn(): boolean {
    return !this.#isFull || this.areAnswersAwaited
  }

  /** Broadcasts were thrown away: what follows on this connection does not count as seen. */
  get hasSkipped(): boolean {
    return this.#hasSkipped
  }

  skip(): void {
    this.#hasSkipped = true
  }

  /** A connection begins: it is read. */
  begin(): void {
    this.#hasWindow = false
    this.#isPaused = false
    this.#hasSkipped = false
  }

  /** The server keeps to our window on this connection. */
  openWindow(): void {
    this.#hasWindow = true
    this.#hasBegunFull = this.#isFull
  }

  /** What to do about the socket; undefined: leave it as it is. */
  adjust(isAwaiting: boolean): 'pause' | 'resume' | undefined {
    const shouldPause = this.#isFull && !this.#hasWindow && !isAwaiting && !this.areAnswersAwaited
    if (shouldPause === this.#isPaused) return undefined
    this.#isPaused = shouldPause
    return shouldPause ? 'pause' : 'resume'
  }
}
