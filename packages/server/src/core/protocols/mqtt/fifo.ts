/** A queue whose `shift` takes constant time at any length. */
export class Fifo<Item> {
  #items: (Item | undefined)[] = []
  #head = 0

  get length(): number {
    return this.#items.length - this.#head
  }

  get first(): Item | undefined {
    return this.#items[this.#head]
  }

  push(item: Item): void {
    this.#items.push(item)
  }

  shift(): Item | undefined {
    const item = this.#items[this.#head]
    if (item === undefined) return undefined
    this.#items[this.#head++] = undefined
    if (2 * this.#head >= this.#items.length && (this.#head > 1_024 || this.length === 0)) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item
  }

  /** Keeps only the items that pass the test, in order. */
  retain(keeps: (item: Item) => boolean): void {
    this.#items = [...this].filter(keeps)
    this.#head = 0
  }

  *[Symbol.iterator](): Generator<Item> {
    for (let k = this.#head; k < this.#items.length; k++) yield this.#items[k]!
  }
}
