/** The highest epoch number seen. A term that this server opens gets a higher one. */
export class Terms {
  #highest = 0

  get highest(): number {
    return this.#highest
  }

  saw(number: number): void {
    if (number > this.#highest) this.#highest = number
  }

  next(): number {
    return ++this.#highest
  }
}
