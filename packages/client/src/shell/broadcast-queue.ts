/** Broadcasts that wait for `for await`: bounded in number and in bytes, by pausing the producer. */
import { HandedOut } from './handed-out.js'

interface PendingRead<Item> {
  readonly reader: object
  resolve(result: IteratorResult<Item>): void
  reject(error: Error): void
}

/** A `reader` is any object that identifies a loop. Callers that pass none count as one reader. */
export class BroadcastQueue<Item> implements AsyncIterator<Item> {
  readonly #maxWaiting: number
  readonly #maxBytes: number
  readonly #pause: (paused: boolean, hasBytesLeft: boolean) => void
  readonly #onReturn: () => void
  readonly #handedOut: HandedOut<Item>
  /** Called when no reader holds an item any more. */
  readonly #onIdle: (() => void)[] = []
  #waiting: { readonly item: Item; readonly bytes: number }[] = []
  #bytes = 0
  #readers: PendingRead<Item>[] = []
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
    this.#handedOut = new HandedOut(onDone)
  }

  push(item: Item, bytes: number): void {
    const read = this.#isStopped ? undefined : this.#readers.shift()
    if (read !== undefined) {
      this.#handedOut.add(item, read.reader)
      read.resolve({ done: false, value: item })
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

  /** Whether the queue has filled up, and has not drained to half its limits since. */
  get isPaused(): boolean {
    return this.#paused
  }

  /** The oldest item that the reader has not finished handling. */
  get oldest(): Item | undefined {
    return this.oldestOf(() => true)
  }

  /** The oldest unhandled item that matches the predicate. */
  oldestOf(isMeant: (item: Item) => boolean): Item | undefined {
    return this.#handedOut.oldestOf(isMeant) ?? this.#waiting.find(({ item }) => isMeant(item))?.item
  }

  /** Hands out the next item without waiting. The reader holds it until `settle` or `putBack`. */
  take(reader: object = this): Item | undefined {
    const again = this.#handedOut.takeAgain(reader)
    if (again !== undefined) return again
    const first = this.#waiting.shift()
    if (first === undefined) return undefined
    this.#handedOut.add(first.item, reader)
    this.#bytes -= first.bytes
    if (this.#waiting.length <= this.#maxWaiting / 2 && this.#bytes <= this.#maxBytes / 2)
      this.#setPaused(false)
    else if (this.#paused && this.#bytes <= this.#maxBytes / 2) this.#setPaused(true)
    return first.item
  }

  /** Empties the queue and returns the discarded items. */
  drop(): Item[] {
    const dropped = [...this.#handedOut.drop(), ...this.#waiting.map(({ item }) => item)]
    this.#waiting = []
    this.#bytes = 0
    this.#setPaused(false)
    return dropped
  }

  /** A reader holds an item or waits for one. */
  get hasReader(): boolean {
    return this.isHeld || this.#readers.length > 0
  }

  /** A reader is working on an item. */
  get isHeld(): boolean {
    return this.#handedOut.isHeld
  }

  /** Resolves when no reader is working on an item. */
  idle(): Promise<void> {
    return this.isHeld ? new Promise((resolve) => this.#onIdle.push(resolve)) : Promise.resolve()
  }

  /** The reader has not handled its item, so the next read returns it again. Its pending reads end. */
  putBack(reader: object = this): void {
    const own = this.#readers.filter((read) => read.reader === reader)
    this.#readers = this.#readers.filter((read) => read.reader !== reader)
    for (const read of own) read.resolve({ done: true, value: undefined })
    this.#handedOut.putBack(reader)
    const read = this.#isStopped ? undefined : this.#readers[0]
    const item = read && this.#handedOut.takeAgain(read.reader)
    if (item !== undefined) this.#readers.shift()!.resolve({ done: false, value: item })
    this.#reportIfIdle()
  }

  /** Takes back the items of all readers, as not handled. */
  putBackAll(): void {
    this.#handedOut.putBack(undefined)
    this.#reportIfIdle()
  }

  /** Marks the reader's current item as handled. */
  settle(reader: object = this): void {
    this.#handedOut.settle(reader)
    this.#reportIfIdle()
  }

  /** Called when the reader leaves its loop, as with `break`. Discards the queued items. */
  return(): Promise<IteratorResult<Item>> {
    this.settle()
    this.drop()
    this.#onReturn()
    return Promise.resolve({ done: true, value: undefined })
  }

  next(reader: object = this): Promise<IteratorResult<Item>> {
    // Requesting the next item marks the previous one as handled.
    this.settle(reader)
    const first = this.#isStopped ? undefined : this.take(reader)
    if (first !== undefined) return Promise.resolve({ done: false, value: first })
    if (this.#error !== undefined) return Promise.reject(this.#error)
    if (this.#ended) return Promise.resolve({ done: true, value: undefined })
    return new Promise((resolve, reject) => {
      this.#readers.push({ reader, resolve, reject })
    })
  }

  #reportIfIdle(): void {
    if (this.#onIdle.length > 0 && !this.isHeld) for (const resolve of this.#onIdle.splice(0)) resolve()
  }

  #setPaused(paused: boolean): void {
    if (!this.#paused && !paused) return
    this.#paused = paused
    this.#pause(paused, this.#bytes < this.#maxBytes)
  }
}
