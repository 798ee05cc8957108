/** Pauses reading from one client when the core applies backpressure, or the client exceeds its rate limit. */
import type { ClientConnection } from './client-connection.js'
import { Pace } from '@jwp/transport'

/** What stops and continues a client's input: its connection, or an adapter in front of it. */
export type Pausable = Pick<ClientConnection, 'pause' | 'resume'> & {
  /** The core has closed the client, and takes no more of its input. */
  discard?(): void
}

export class PacedReader {
  readonly #pace: Pace | undefined
  #isPaused = false
  #isThrottled = false

  /**
   * @param perSecond the message rate limit; undefined: unlimited
   * @param onThrottled called when the limit pauses or resumes reading
   */
  constructor(
    private readonly connection: Pausable,
    perSecond: number | undefined,
    private readonly onThrottled: (isOn: boolean) => void,
  ) {
    this.#pace = perSecond === undefined ? undefined : new Pace(perSecond, performance.now())
  }

  /** Pauses reading at the core's request. */
  pause(): void {
    this.#isPaused = true
    this.connection.pause()
  }

  resume(): void {
    this.#isPaused = false
    if (!this.#isThrottled) this.connection.resume()
  }

  discard(): void {
    this.connection.discard?.()
  }

  /** A message was handed to the core. */
  countMessage(): void {
    const pauseMs = this.#pace?.took(performance.now()) ?? 0
    if (pauseMs === 0 || this.#isThrottled) return
    this.#isThrottled = true
    this.connection.pause()
    this.onThrottled(true)
    setTimeout(() => {
      this.#isThrottled = false
      this.onThrottled(false)
      if (!this.#isPaused) this.connection.resume()
    }, pauseMs).unref()
  }
}
