/** Spreads the ends of thousands of connections over turns. They come at once when a proxy restarts, for example. */
import type { ServerInput } from '@jwp/server/core'

/** Each takes about 40 µs. A turn handles this many at once, and as many that have waited. */
export const closesPerTurn = 256

export class CloseShare {
  #closes = 0
  readonly #waiting: ServerInput[] = []

  constructor(private readonly handle: (input: ServerInput) => void) {}

  /** Passes the inputs on in order. */
  report(input: ServerInput): void {
    if (this.#waiting.length === 0 && ++this.#closes <= closesPerTurn) this.handle(input)
    else if (this.#waiting.push(input) === 1) setImmediate(this.#release)
  }

  turnEnded(): void {
    this.#closes = 0
  }

  readonly #release = (): void => {
    // Remove them only afterwards, so that an input that arrives meanwhile queues behind them.
    const due = this.#waiting.slice(0, closesPerTurn)
    for (const input of due) this.handle(input)
    this.#waiting.splice(0, due.length)
    if (this.#waiting.length > 0) setImmediate(this.#release)
  }
}
