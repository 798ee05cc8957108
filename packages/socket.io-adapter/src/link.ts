/** One Socket.IO server's traffic with the cluster. Its namespaces share one subscription, so they cost no filters. */
import { createHash, randomUUID } from 'node:crypto'
import type { Connection, Subscription } from '@jwp/client'
import { Decoder, encode } from './codec.js'
import type { Command, Entry, Message } from './messages.js'
import { Nodes } from './nodes.js'
import { Requests, type Done } from './requests.js'

export interface Receiver {
  receive(entry: Entry): void
  missedMessages(): void
}

type Settings = { prefix: string; requestTimeoutMs: number; onError: (error: Error) => void }

export const hashOf = (...texts: string[]): string =>
  createHash('sha256').update(JSON.stringify(texts)).digest('hex')

export class Link {
  readonly node = randomUUID()
  readonly nodes: Nodes
  readonly requests = new Requests(() => this.nodes.all)
  /** The receivers of clients' acknowledgements, by request. */
  readonly acks = new Map<string, (node: string, value: unknown) => void>()
  /** By the topic of their namespace. */
  readonly receivers = new Map<string, Receiver>()
  /** The timestamp of the last entry applied. */
  position = 0
  isOpen = true
  readonly #echoes = new Map<string, (entry: Entry) => void>()
  readonly #subscription: Subscription
  #lastSend: Promise<unknown> = Promise.resolve()
  #deafness: Error | undefined

  constructor(
    readonly connection: Connection,
    readonly settings: Settings,
  ) {
    const { prefix } = settings
    this.#subscription = connection.subscribe([
      `${prefix}/events/#`,
      `${prefix}/sessions/+/claims`,
      `${prefix}/answers/${this.node}`,
    ])
    // Marks where this node's subscription has begun. If that is denied, so is joining, which reports it.
    this.publish(`${prefix}/events`, { kind: 'hello' }).catch(() => undefined)
    // Presence overtakes buffered messages, among which may be the last answer of a node that has left.
    const onChange = (): void =>
      void setImmediate(() => this.requests.open.forEach((request) => this.requests.check(request)))
    this.nodes = new Nodes(connection, `${prefix}/nodes`, this.node, onChange, (error) => {
      if (this.isOpen) this.report(`cannot join ${prefix}/#`, this.#deafness ?? error)
    })
    connection.on('gap', this.#onGap)
    void this.#read()
  }

  topicOf(namespace: string): string {
    const isPlain = /^(\/[\w-]{1,48}){1,4}$/.test(namespace)
    return `${this.settings.prefix}/events${namespace === '/' ? '' : isPlain ? namespace : `/~${hashOf(namespace)}`}`
  }

  async publish(topic: string, command: Command, request?: string): Promise<void> {
    if (this.#deafness !== undefined) throw this.#deafness
    const sends = encode({ ...command, node: this.node, request }).map((part) =>
      this.connection.send(part, { topic }),
    )
    await (this.#lastSend = sends.length === 1 ? sends[0]! : Promise.all(sends))
  }

  /** Resolves once this node has applied the command, and so everything before it. */
  echo(
    topic: string,
    command: Command,
    id: string = randomUUID(),
    timeoutMs = this.settings.requestTimeoutMs,
  ): Promise<Entry> {
    if (!this.isOpen) return Promise.reject(new Error('the adapter is closed'))
    let timer: NodeJS.Timeout
    return new Promise<Entry>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error('timeout reached: JWP has not answered')), timeoutMs)
      this.#echoes.set(id, resolve)
      this.publish(topic, command, id).catch(reject)
    }).finally(() => {
      clearTimeout(timer)
      this.#echoes.delete(id)
    })
  }

  ask(topic: string, command: Command, timeoutMs: number, done: Done): string {
    return this.requests.ask(
      (id) => this.echo(topic, command, id, timeoutMs).then(() => this.nodes.ready),
      timeoutMs,
      done,
    )
  }

  answer({ node, request }: Message, values: unknown[], kind: 'answer' | 'ack' = 'answer'): void {
    if (node === this.node) return this.#answered({ kind, values, node, request })
    this.publish(`${this.settings.prefix}/answers/${node}`, { kind, values }, request).catch((error) => {
      this.report('cannot answer another server', error)
    })
  }

  report(what: string, cause?: unknown): void {
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    // A handler that throws must not end the reading loop.
    process.nextTick(this.settings.onError, new Error(`@jwp/socket.io-adapter: ${what}${why}`, { cause }))
  }

  /** With the last namespace, leaves the cluster and waits, for a limited time, for what is still being sent. */
  async remove(topic: string, receiver: Receiver): Promise<void> {
    if (this.receivers.get(topic) === receiver) this.receivers.delete(topic)
    if (this.receivers.size > 0 || !this.isOpen) return
    this.isOpen = false
    this.connection.off('gap', this.#onGap)
    this.#subscription.unsubscribe()
    for (const request of this.requests.open.values()) request.end(new Error('the adapter is closed'))
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, this.settings.requestTimeoutMs)
      void Promise.allSettled([this.#lastSend, this.nodes.leave()])
        .then(resolve)
        .then(() => clearTimeout(timer))
    })
  }

  readonly #onGap = ({ missed }: { missed: number }): void => {
    this.report(`this server has missed up to ${missed} messages; its clients must reconnect`)
    for (const receiver of this.receivers.values()) receiver.missedMessages()
  }

  async #read(): Promise<void> {
    const decoder = new Decoder()
    try {
      for await (const raw of this.#subscription) {
        if (raw.past !== undefined) continue
        this.position = raw.timestamp
        try {
          this.#apply({ raw, message: decoder.take(raw) ?? undefined })
        } catch (error) {
          this.report(`cannot apply a message on ${raw.topic}`, error)
        }
      }
    } catch (error) {
      this.#deafness = error as Error
      this.report('this server no longer receives messages', error)
      for (const request of this.requests.open.values()) request.end(this.#deafness)
      // The others must not wait for its answers. If leaving fails, the connection has ended, which also leaves.
      await this.nodes.leave().catch(() => undefined)
    }
  }

  #apply(entry: Entry): void {
    const { raw, message } = entry
    if (message?.kind === 'answer' || message?.kind === 'ack') return this.#answered(message)
    if (message?.kind === 'hello') this.requests.started(message.node)
    if (message?.request !== undefined) {
      this.requests.logged(message.request)
      this.#echoes.get(message.request)?.(entry)
    }
    const receiver = this.receivers.get(message?.kind === 'session' ? message.topic : raw.topic!)
    if (receiver !== undefined) receiver.receive(entry)
    else if (message?.request !== undefined && message.kind !== 'sync' && message.kind !== 'session')
      this.answer(message, [])
  }

  #answered({ kind, values, node, request = '' }: Message & { values: unknown[] }): void {
    if (kind === 'answer') this.requests.answered(request, node, values)
    else this.acks.get(request)?.(node, values[0])
  }
}
