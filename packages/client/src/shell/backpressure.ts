/** Pauses reading from the connection while any holder, normally a full queue, applies backpressure. */
export class Backpressure {
  readonly #onChange: (paused: boolean, hasBytesLeft: boolean) => void
  /** For each holder, whether it is still below its byte limit. */
  readonly #holders = new Map<object, boolean>()

  constructor(onChange: (paused: boolean, hasBytesLeft: boolean) => void) {
    this.#onChange = onChange
  }

  set(holder: object, holds: boolean, hasBytesLeft = true): void {
    if (this.#holders.get(holder) === (holds ? hasBytesLeft : undefined)) return
    if (holds) this.#holders.set(holder, hasBytesLeft)
    else this.#holders.delete(holder)
    this.report()
  }

  report(): void {
    this.#onChange(this.#holders.size > 0, [...this.#holders.values()].every(Boolean))
  }
}
