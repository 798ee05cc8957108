/**
 * A `@jwp/client` client that subscribes to all `room/` topics, publishes to each in turn, and records what it gets
 * while operators change the ACLs. The checkers examine its records afterwards.
 */
import type { ClientEffect, ClientEvent } from '@jwp/client/core'
import { anonymous, type LogIndex, type ServerCommand } from '@jwp/protocol'
import type { Surroundings } from '../surroundings.js'
import type { Directory } from './directory.js'
import { LateSubscriptions } from './late-subscriptions.js'
import { LibraryShell } from './library-shell.js'

export const roomCount = 3

export const isInbox = (topic: string | undefined): boolean => topic?.startsWith('$session/') === true
const inboxFilter = (session: string): string => `$session/${session}/#`

/** The ACLs of `room/` topics change, so `reading-rights.ts` checks their delivery instead of the general checkers. */
export const isRoom = (topic: string | undefined): boolean => topic?.startsWith('room/') === true

/** Replayed and retained messages do not advance the client's log position. */
const isPast = (command: ServerCommand): boolean =>
  command.command === 'ACTIVITY_BROADCAST' && (command.replayed === true || command.retained === true)

export interface RoomDelivery {
  readonly key: string
  readonly epoch: string
  readonly index: LogIndex
}

export interface RoomClientOptions {
  readonly name: string
  /** `host:port` of servers to begin with. */
  readonly servers: readonly string[]
  readonly publishEveryMs: number
  /** All room clients. Every third message goes to the inbox of one of them. If undefined, inboxes are not used. */
  readonly others: readonly RoomClient[] | undefined
  /** The client retains some messages, and keeps making new subscriptions with replay. */
  readonly asksForPast: boolean
  /** The client's inbox messages are requests with properties. */
  readonly sendsRequests: boolean
  /** Returns the highest log index at any server. Recorded only for the checkers. */
  readonly lastOrdered: () => LogIndex
}

export class RoomClient {
  readonly options: RoomClientOptions
  readonly got: RoomDelivery[] = []
  /** The log position of the client's first login, or undefined before it. */
  since: { readonly index: LogIndex; readonly epoch: string | undefined } | undefined
  /** The public id of the client's session, which names its inbox. */
  session: string | undefined
  /** The log position at which the inbox subscription began, or undefined before it. */
  inboxSince: { readonly index: LogIndex; readonly epoch: string | undefined } | undefined
  /** The texts of the client's messages that servers have refused to publish. */
  readonly refused = new Set<string>()
  /** The texts of all received messages. */
  readonly heard = new Set<string>()
  /** The client was told of a gap. */
  hasGap = false
  /** A replay was reported as incomplete. */
  isPastCut = false
  /** Incremented whenever the session could not be resumed, which also costs the client its first inbox. */
  sessions = 1
  /**
   * The client's server joined an older cluster, which discarded some of the client's messages. The library then stops.
   */
  isScreenedOut = false
  readonly late: LateSubscriptions
  /** Errors and warnings that a correct cluster never causes. */
  readonly complaints: string[] = []
  readonly #parts: Surroundings
  readonly #shell: LibraryShell
  #position: LogIndex = 0
  /** Each position that the client has reached, ascending, with the end of the longest log at that moment. */
  readonly #progress: (readonly [position: LogIndex, ordered: LogIndex])[] = []
  /** The same for the first time that it reached each, which a truncation does not undo. */
  readonly #firstProgress: (readonly [position: LogIndex, ordered: LogIndex])[] = []
  #sent = 0
  #settled = 0
  /** The number of messages that were refused, but that an earlier server may have published. */
  #doubtful = 0
  readonly #texts = new Map<number, string>()
  /** For the current session: the last sequence number acknowledged as logged, and the withdrawn numbers. */
  #numbers = { publisher: '', logged: 0, withdrawn: new Set<number>() }
  #isPublishing = true

  constructor(parts: Surroundings & Directory, options: RoomClientOptions) {
    this.options = options
    this.#parts = parts
    const { random } = parts
    this.#shell = new LibraryShell(parts, options.name, {
      execute: (effect) => this.#execute(effect),
      read: (text) => this.#read(JSON.parse(text) as ServerCommand),
    })
    this.#shell.open(options.servers, {
      username: anonymous,
      secret: undefined,
      ackLevel: 'logged',
      presence: false,
      broadcasts: false,
      device: undefined,
      window: random.chance(0.5) ? undefined : 8,
      holder: options.name,
      seed: random.below(2 ** 32),
    })
    this.late = new LateSubscriptions(parts, options.lastOrdered, (input) => this.#shell.handle(input))
    this.#shell.handle({ type: 'subscribe', filters: ['room/+'] })
    this.#shell.handle({ type: 'start' })
    this.#publishLater()
    if (options.asksForPast) this.#changeLater()
  }

  /** An upper bound on every server's applied index at the time when the client had received the log up to `index`. */
  orderedWhenPassing(index: LogIndex): LogIndex {
    return this.#progress.find(([position]) => position >= index)?.[1] ?? Infinity
  }

  orderedWhenFirstPassing(index: LogIndex): LogIndex {
    return this.#firstProgress.find(([position]) => position >= index)?.[1] ?? Infinity
  }

  stopPublishing(): void {
    this.#isPublishing = false
  }

  /** @param last the index of the last message with a topic */
  whyWaiting(last: LogIndex): string | undefined {
    if (this.isScreenedOut) return undefined
    const waiting = this.#sent - this.#settled - this.refused.size - this.#doubtful
    if (waiting > 0) return `waits for ${waiting} acknowledgements`
    return this.#position < last ? `has got ${this.#position} of ${last}` : this.late.whyWaiting
  }

  #changeLater(): void {
    const { queue, random } = this.#parts
    queue.after(random.between(50, 1_200), () => {
      if (!this.#isPublishing) return
      this.late.change()
      this.#changeLater()
    })
  }

  #publishLater(): void {
    const { queue, random } = this.#parts
    queue.after(random.between(0.2, 1.8) * this.options.publishEveryMs, () => {
      if (!this.#isPublishing) return
      const ticket = ++this.#sent
      const says = `${this.options.name} says ${ticket}`
      const topic = (ticket % 3 === 0 ? this.#someInbox(ticket) : undefined) ?? `room/${ticket % roomCount}`
      const retain = this.options.asksForPast && random.chance(0.3)
      const activity = retain && random.chance(0.2) ? {} : { text: says }
      this.#texts.set(ticket, says)
      const request = this.options.sendsRequests &&
        isInbox(topic) && {
          timeoutMs: Infinity,
          properties: { userProperties: [['to', topic] as const] },
        }
      this.#shell.handle({ type: 'publish', ticket, activity, topic, retain, ...request })
      this.#publishLater()
    })
  }

  /** Picks a client's inbox topic. Also tries to subscribe to another client's inbox, which must deliver nothing. */
  #someInbox(ticket: number): string | undefined {
    const { others = [] } = this.options
    const { session } = others[ticket % Math.max(1, others.length)] ?? {}
    if (session === undefined) return undefined
    if (session !== this.session && this.session !== undefined)
      this.#shell.handle({ type: 'subscribe', filters: [inboxFilter(session)] })
    return `$session/${session}/from/${this.options.name}`
  }

  #execute(effect: ClientEffect): void {
    switch (effect.type) {
      case 'send':
        if (effect.command.command === 'WITHDRAW') this.#withdraws(effect.command.id)
        return this.late.say(effect.command)
      case 'deliver': {
        const { publisher, n, epoch, index, activity } = effect.broadcast
        if (typeof activity['text'] === 'string') this.heard.add(activity['text'])
        this.late.deliver(effect)
        if (effect.subscription !== undefined) return
        this.got.push({ key: `${publisher}:${n}`, epoch, index })
        return this.#shell.handle({ type: 'handled', epoch, index })
      }
      case 'settled':
        this.#settled++
        return
      case 'denied':
        if (this.sessions > 1 && effect.filters.every(isInbox)) return
        if (effect.filters.some((filter) => !isInbox(filter) || filter === inboxFilter(this.session!)))
          this.complaints.push(`denied: ${effect.info}`)
        return
      case 'failed':
        if (effect.reason !== undefined) this.refused.add(this.#texts.get(effect.ticket)!)
        else if (effect.mayHaveHappened) this.#doubtful++
        else this.complaints.push(`failed: ${effect.info}`)
        return
      case 'report':
        return this.#handleEvent(effect.event)
      case 'stop':
        this.#isPublishing = false
        if (effect.error?.info.includes('joined an older cluster, and discarded')) this.isScreenedOut = true
        else this.complaints.push(`the library gave up: ${effect.error?.info ?? ''}`)
        return
      case 'began':
        return this.late.began(effect.subscription)
      default:
        return
    }
  }

  /**
   * Checks a WITHDRAW, which logs an empty entry under a message's id. The client must not withdraw an acknowledged
   * message, since after a partition the empty entry could replace it.
   */
  #withdraws(id: number): void {
    const { logged, withdrawn } = this.#numbers
    if (id <= logged && !withdrawn.has(id)) this.complaints.push(`withdrew ${id}, which was acknowledged`)
    withdrawn.add(id)
  }

  #handleEvent(event: ClientEvent): void {
    if (event.event === 'gap') {
      this.hasGap = true
      this.late.noteGap()
    }
    if (event.event !== 'warning') return
    if (event.code === 'replay-incomplete') this.isPastCut = true
    else if (event.code === 'new-session') {
      this.hasGap = true
      this.sessions++
    } else this.complaints.push(event.info)
  }

  #read(command: ServerCommand): void {
    if (command.command === 'ACTIVITY_ACK' && command.level !== 'held')
      this.#numbers.logged = Math.max(this.#numbers.logged, command.id)
    if (command.command === 'LOGIN_SUCCESS') {
      if (command.publisher !== this.#numbers.publisher)
        this.#numbers = { publisher: command.publisher!, logged: 0, withdrawn: new Set() }
      this.#position = command.at ?? 0
      this.since ??= { index: this.#position, epoch: command.lineage?.at(-1)?.[0] }
    } else if (command.command === 'GAP') this.#position = command.to
    else if ('index' in command && !isPast(command)) this.#position = command.index ?? this.#position
    // A connection may resume at a lower position than the previous one had reached.
    while (this.#position < (this.#progress.at(-1)?.[0] ?? 0)) this.#progress.pop()
    if (this.#position > (this.#progress.at(-1)?.[0] ?? 0))
      this.#progress.push([this.#position, this.options.lastOrdered()])
    if (this.#position > (this.#firstProgress.at(-1)?.[0] ?? 0))
      this.#firstProgress.push([this.#position, this.options.lastOrdered()])
    this.late.hear(command)
    this.#shell.handle({ type: 'command', value: command })
    if (command.command === 'LOGIN_SUCCESS' && this.session === undefined) this.#openInbox(command.publisher!)
    if (command.command === 'SUBSCRIBED' && command.filters.includes(inboxFilter(this.session!)))
      this.inboxSince ??= { index: command.index, epoch: command.epoch }
  }

  #openInbox(publisher: string): void {
    this.session = publisher.slice(0, 32)
    if (this.options.others !== undefined)
      this.#shell.handle({ type: 'subscribe', filters: [inboxFilter(this.session)] })
  }
}
