/** Publishes a node's messages in order. Socket.IO has no backpressure, so a burst waits here for the connection. */
import { randomUUID } from 'node:crypto'
import type { Connection } from '@jwp/client'
import { encode, type Part } from './codec.js'
import type { Command, Message } from './messages.js'

/** Sizes are in characters, and each message counts `overhead` extra. */
const overhead = 500
/** The most data passed to the connection at a time, well below the limits of its send queue. */
const windowSize = 8 * 2 ** 20
const maxSize = 256 * 2 ** 20

export class Overflow extends RangeError {
  constructor() {
    super(`more than ${maxSize / 2 ** 20} MiB are waiting for JWP`)
  }
}

interface Waiting {
  readonly size: number
  readonly start: () => void
  next?: Waiting
}

export class Outbox {
  readonly node = randomUUID()
  /** Fails every further message. */
  failure: Error | undefined
  /** Settles with the last message that was accepted. */
  lastSend: Promise<unknown> = Promise.resolve()
  #size = 0
  #inFlight = 0
  #isFull = false
  #first: Waiting | undefined
  #last: Waiting | undefined

  constructor(private readonly connection: Connection) {}

  /** The outbox stays full until half has drained, so that small messages do not slip through between dropped ones. */
  get isFull(): boolean {
    return this.#isFull
  }

  /** Adds to the memory that counts towards the outbox's limit while waiting for JWP. A negative size releases it. */
  account(size: number): void {
    this.#size += size
    this.#isFull = this.#size > (this.#isFull ? maxSize / 2 : maxSize)
  }

  async publish(topic: string, command: Command, ids?: Pick<Message, 'request' | 'seq'>): Promise<void> {
    if (this.failure !== undefined) throw this.failure
    const reportsLoss = command.kind === 'lost' || ('membership' in command && command.state === 'ended')
    if (reportsLoss ? this.#size > 2 * maxSize : this.#isFull) throw new Overflow()
    const parts = encode({ ...command, node: this.node, request: ids?.request, seq: ids?.seq })
    const size = parts.reduce((sum, { text }) => sum + text.length, overhead)
    this.account(size)
    try {
      await (this.lastSend = new Promise((resolve) => {
        const waiting = { size, start: () => resolve(this.#send(topic, parts)) }
        if (this.#last === undefined) this.#first = waiting
        else this.#last.next = waiting
        this.#last = waiting
        this.#advance()
      }))
    } finally {
      this.account(-size)
      this.#inFlight -= size
      this.#advance()
    }
  }

  #advance(): void {
    while (
      this.#first !== undefined &&
      (this.#inFlight === 0 || this.#inFlight + this.#first.size <= windowSize)
    ) {
      const { size, start, next } = this.#first
      this.#first = next
      if (next === undefined) this.#last = undefined
      this.#inFlight += size
      start()
    }
  }

  #send(topic: string, parts: Part[]): Promise<unknown> {
    const sends = parts.map((part) => this.connection.send(part, { topic }))
    return sends.length === 1 ? sends[0]! : Promise.all(sends)
  }
}
