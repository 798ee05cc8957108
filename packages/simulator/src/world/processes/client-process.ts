/** The base class of simulated clients, each on its own host. Checkers treat all implementations alike. */
import type { AckLevel, LogIndex, PublisherId, SessionToken } from '@jwp/protocol'
import type { SeenBy } from '../surroundings.js'
import type { Delivery } from './delivery.js'
import type { LineSocket } from './line-socket.js'

export interface ClientProcessOptions {
  readonly name: string
  /** The `host:port` addresses to try, in order: at the start, and whenever the client knows no better ones. */
  readonly servers: readonly string[]
  readonly ackLevel: AckLevel
  /** The mean interval between the client's messages, or undefined if it does not publish. */
  readonly publishEveryMs: number | undefined
  /** The username that a library or plain client registers, or undefined for an anonymous client. */
  readonly username?: string | undefined
  /** Library clients with a name: they log in with tokens, and do not register. */
  readonly hasTokens?: boolean | undefined
  /** The name of the user's device, or undefined if the client identifies none. */
  readonly device?: string | undefined
  /** For a device: the durable subscriptions that it currently wants. Undefined if it uses none. */
  readonly durable?: ReadonlySet<string> | undefined
  /** Library clients: the longest message line that they accept. */
  readonly mostLineBytes?: number | undefined
  /** The client's initial filters, and the topics that it publishes to. Undefined if it uses no topics. */
  readonly topics?:
    | {
        readonly subscribe: readonly string[]
        readonly publishTo: readonly string[]
        readonly retains?: boolean
      }
    | undefined
  /**
   * For clients that use `@jwp/client`: how many messages the server may send before it needs more flow-control credit.
   * If undefined, a slow client pauses its socket instead.
   */
  readonly window?: number | undefined
  /** A probe client measures one server's liveness, so it follows no redirect. */
  readonly isProbe?: boolean | undefined
}

/** The events that every client reports to observers. */
export interface ClientWatch {
  clientStarted(client: ClientProcess): void
  clientEnded(client: ClientProcess): void
  clientPublished(client: ClientProcess, n: number): void
  clientDelivered(client: ClientProcess, delivery: Delivery): void
  clientMissed(client: ClientProcess, from: LogIndex, to: LogIndex): void
  clientComplains(client: ClientProcess, info: string): void
}

/** @typeParam Watch the events that this kind of client reports */
export abstract class ClientProcess<Watch extends ClientWatch = ClientWatch> {
  readonly options: ClientProcessOptions
  protected readonly parts: SeenBy<Watch>
  isAlive = false
  /** The secret token of an anonymous session, with which another client could resume it. */
  session: SessionToken | undefined
  /** Another client uses the same session, and may take it over. */
  isShared = false
  /** The public id of the client's session, once it has one. */
  publisher: PublisherId | undefined
  /** The `host:port` of the server at which the client is logged in. */
  endpoint: string | undefined
  /** The last log index that the client has been told of. */
  position: LogIndex = 0
  endedAtMs: number | undefined
  /** Messages are numbered 1, 2, 3… in the order in which they were published. */
  published = 0
  readonly #seen = new Map<PublisherId, number>()
  #isPublishing = false
  /** The filters that the application currently wants, if it uses topics. */
  readonly chosen: Set<string>

  constructor(parts: SeenBy<Watch>, options: ClientProcessOptions) {
    this.parts = parts
    this.options = options
    this.chosen = new Set(options.topics?.subscribe)
  }

  get host(): string {
    return this.options.name
  }

  get isLoggedIn(): boolean {
    return this.endpoint !== undefined
  }

  get unacknowledged(): number {
    return 0
  }

  /** False before the first login, when there is no session to publish in. */
  protected get mayPublish(): boolean {
    return this.publisher !== undefined
  }

  /** Describes why the client has not caught up with the log index `visible`, or returns undefined if it has. */
  whyWaiting(visible: LogIndex): string | undefined {
    if (!this.isLoggedIn) return 'is not logged in'
    if (this.unacknowledged > 0) return `waits for the acknowledgement of ${this.unacknowledged} messages`
    return this.position < visible ? `has got ${this.position} of ${visible}` : undefined
  }

  /** The topic of the client's n-th message, or undefined for a broadcast. */
  topicOf(n: number): string | undefined {
    const topics = this.options.topics?.publishTo ?? []
    return topics[n % Math.max(1, topics.length)]
  }

  /** Subscribes to or unsubscribes from a filter. */
  choose(_does: 'subscribe' | 'unsubscribe', _filter: string): void {
    this.complain('it knows no topics')
  }

  highestSeen(publisher: PublisherId): number {
    return this.#seen.get(publisher) ?? 0
  }

  start(): void {
    this.isAlive = true
    this.#isPublishing = this.options.publishEveryMs !== undefined
    this.parts.observers.clientStarted(this)
    this.begin()
    this.#publishLater()
  }

  crash(): void {
    this.endedAtMs ??= this.parts.queue.nowMs
    if (!this.isAlive) return
    this.isAlive = false
    this.end()
    this.endpoint = undefined
    this.parts.observers.clientEnded(this)
  }

  stopPublishing(): void {
    this.#isPublishing = false
  }

  publish(text?: string): void {
    const n = ++this.published
    this.parts.observers.clientPublished(this, n)
    this.say(n, text ?? `${this.options.name} says ${n}`)
  }

  /** Leaves what arrives in its socket unread, until the returned function is called. */
  stopReading(): () => void {
    const { socket } = this
    socket?.pause()
    return () => socket?.resume()
  }

  /** Resets the client's connection from the network, if it has one. */
  loseConnection(): void {
    this.socket?.connection.reset()
  }

  protected abstract get socket(): LineSocket | undefined
  protected abstract begin(): void
  /** SIGKILL: connections break, and nothing more is sent. */
  protected abstract end(): void
  protected abstract say(n: number, text: string): void

  /** Publishes the text if the client is alive and may publish. */
  publishIfItCan(text: (n: number) => string): void {
    if (this.isAlive && this.mayPublish) this.publish(text(this.published + 1))
  }

  /** Publishes `count` messages in one write, if the client is alive and may publish. */
  publishAtOnce(count: number): void {
    const { socket } = this
    socket?.hold()
    for (let k = 0; k < count; k++) if (this.isAlive && this.mayPublish) this.publish()
    socket?.release()
  }

  /** Call with each message that the client has not seen before. */
  protected delivered(delivery: Delivery): void {
    this.#seen.set(delivery.publisher, delivery.n)
    this.parts.observers.clientDelivered(this, delivery)
  }

  /** Reports a gap: this range of the log has expired. */
  protected missed(from: LogIndex, to: LogIndex): void {
    this.parts.observers.clientMissed(this, from, to)
  }

  protected complain(info: string): void {
    this.parts.observers.clientComplains(this, info)
  }

  #publishLater(): void {
    const mean = this.options.publishEveryMs
    if (mean === undefined) return
    this.parts.queue.after(this.parts.random.between(0.2, 1.8) * mean, () => {
      if (!this.#isPublishing || !this.isAlive) return
      if (this.mayPublish) this.publish()
      this.#publishLater()
    })
  }
}
