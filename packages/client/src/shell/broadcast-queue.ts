/** Broadcasts that wait for `for await`: bounded in number and in bytes, by pausing the producer. */
export class BroadcastQueue<Item> implements AsyncIterator<Item> {
  readonly #maxWaiting: number
  readonly #maxBytes: number
  readonly #pause: (paused: boolean, hasBytesLeft: boolean) => void
  readonly #onReturn: () => void
  readonly #onDone: (item: Item) => void
  /** The item that the reader is currently handling. */
  #handedOut: Item | undefined
  #waiting: { readonly item: Item; readonly bytes: number }[] = []
  #bytes = 0
  #readers: { resolve(result: IteratorResult<Item>): void; reject(error: Error): void }[] = []
  #ended = false
  #error: Error | undefined
  #paused = false
  #isStopped = false

  constructor(
    limits: { readonly maxWaiting: number; readonly maxBytes: number },
    pause: (paused: boolean, hasBytesLeft: boolean) => void,
    onReturn: () => void,
    onDone: (item: Item) => void,
  ) {
    this.#maxWaiting = limits.maxWaiting
    this.#maxBytes = limits.maxBytes
    this.#pause = pause
    this.#onReturn = onReturn
    this.#onDone = onDone
  }

  push(item: Item, bytes: number): void {
    const reader = this.#isStopped ? undefined : this.#readers.shift()
    if (reader !== undefined) {
      this.#handedOut = item
      reader.resolve({ done: false, value: item })
      return
    }
    this.#waiting.push({ item, bytes })
    this.#bytes += bytes
    if (this.isFull) this.#setPaused(true)
  }

  end(error: Error | undefined): void {
    this.#ended = true
    this.#error = error
    for (const reader of this.#readers.splice(0)) {
      if (error === undefined) reader.resolve({ done: true, value: undefined })
      else reader.reject(error)
    }
  }

  /** Ends the pending reads, but not the queue. */
  dismissReaders(): void {
    for (const reader of this.#readers.splice(0)) reader.resolve({ done: true, value: undefined })
  }

  /** Stops handing out items. Queued ones stay unhandled. */
  stop(): void {
    this.#isStopped = true
  }

  /** Whether the queue has reached its count or byte limit. */
  get isFull(): boolean {
    return this.#waiting.length >= this.#maxWaiting || this.#bytes >= this.#maxBytes
  }

  /** The oldest item that the reader has not finished handling. */
  get oldest(): Item | undefined {
    return this.#handedOut ?? this.#waiting[0]?.item
  }

  /** The oldest unhandled item that matches the predicate. */
  oldestOf(isMeant: (item: Item) => boolean): Item | undefined {
    if (this.#handedOut !== undefined && isMeant(this.#handedOut)) return this.#handedOut
    return this.#waiting.find(({ item }) => isMeant(item))?.item
  }

  /** Dequeues an item, for a reader that does not use `next`. */
  take(): Item | undefined {
    const first = this.#waiting.shift()
    if (first === undefined) return undefined
    this.#bytes -= first.bytes
    if (this.#waiting.length <= this.#maxWaiting / 2 && this.#bytes <= this.#maxBytes / 2)
      this.#setPaused(false)
    else if (this.#paused && this.#bytes <= this.#maxBytes / 2) this.#setPaused(true)
    return first.item
  }

  /** Empties the queue and returns the discarded items. */
  drop(): Item[] {
    const dropped = this.#waiting.map(({ item }) => item)
    this.#waiting = []
    this.#bytes = 0
    this.#setPaused(false)
    return dropped
  }

  /** A reader holds an item or waits for one. */
  get hasReader(): boolean {
    return this.#handedOut !== undefined || this.#readers.length > 0
  }

  /** The reader has not handled its item, so the next read returns it again. */
  putBack(): void {
    if (this.#handedOut !== undefined) this.#waiting.unshift({ item: this.#handedOut, bytes: 0 })
    this.#handedOut = undefined
  }

  /** Marks the reader's current item as handled. */
  settle(): void {
    const item = this.#handedOut
    this.#handedOut = undefined
    if (item !== undefined) this.#onDone(item)
  }

  /** Called when the reader leaves its loop, as with `break`. Discards the queued items. */
  return(): Promise<IteratorResult<Item>> {
    this.settle()
    this.drop()
    this.#onReturn()
    return Promise.resolve({ done: true, value: undefined })
  }

  next(): Promise<IteratorResult<Item>> {
    // Requesting the next item marks the previous one as handled.
    this.settle()
    const first = this.#isStopped ? undefined : this.take()
    if (first !== undefined) {
      this.#handedOut = first
      return Promise.resolve({ done: false, value: first })
    }
    if (this.#error !== undefined) return Promise.reject(this.#error)
    if (this.#ended) return Promise.resolve({ done: true, value: undefined })
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject })
    })
  }

  #setPaused(paused: boolean): void {
    if (!this.#paused && !paused) return
    this.#paused = paused
    this.#pause(paused, this.#bytes < this.#maxBytes)
  }
}
