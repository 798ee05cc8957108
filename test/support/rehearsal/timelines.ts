/** Sorts the rehearsal's observations by client and by message. */
import type { Observation, Reading, Route, Seen } from './observations.js'

export interface Message {
  readonly stream: string
  readonly n: number
  readonly publisher: Timeline
  readonly sentMs: number
  readonly mayRepeat: boolean
  readonly isUnwanted: boolean
  readonly isAssumed: boolean
  acknowledgedMs?: number
  /** When any client first got it, live or as a retained value. */
  deliveredMs?: number
  abandonedMs?: number
}

export const nameOf = ({ stream, n }: Message): string => `${stream} #${n}`

/** Whether any client has learnt that the message is in the log. It is then due at all its readers. */
export const isCommitted = ({ acknowledgedMs, deliveredMs }: Message): boolean =>
  (acknowledgedMs ?? deliveredMs) !== undefined

export interface Receipt {
  readonly timestamp: number | undefined
  readonly message: Message
  readonly reader: Timeline
  readonly connection: Connection | undefined
  readonly atMs: number
}

export interface Notice {
  readonly saw: 'gap' | 'new-session'
  readonly reader: Timeline
  readonly atMs: number
}

export interface Connection extends Route {
  readonly client: string
  readonly fromMs: number
  /** Infinity while it is open. */
  toMs: number
  /**
   * When the newest message was sent that a server has acknowledged or delivered on it. The time of arrival proves
   * nothing: a busy client or proxy can take seconds to read what a server wrote before it closed the connection.
   */
  workedMs: number
  /** Whether the client sent DISCONNECT. Undefined unless the client has ended the connection itself. */
  isClean?: boolean
  /** How much sooner the client may have noticed the end, had its own process not been busy. */
  lagMs?: number | undefined
}

export class Timeline {
  reading: Reading | undefined
  /** The client whose connections to JWP carry this one's messages. Usually that is itself. */
  carrier: Timeline = this
  readonly connections: Connection[] = []
  readonly sleeps: { readonly fromMs: number; toMs: number }[] = []
  readonly notices: Notice[] = []
  readonly receipts: Receipt[] = []
  readonly published: Message[] = []

  constructor(readonly name: string) {}

  get isAsleep(): boolean {
    return this.sleeps.at(-1)?.toMs === Infinity
  }

  connectionAt(atMs: number): Connection | undefined {
    const latest = this.connections.findLast(({ fromMs }) => fromMs <= atMs)
    return latest !== undefined && latest.toMs >= atMs ? latest : undefined
  }

  /** When this client next connected, at this time or later. */
  connectedAfter(atMs: number): number {
    return this.connections.find(({ fromMs }) => fromMs >= atMs)?.fromMs ?? Infinity
  }
}

function noteDelivery(message: Message | undefined, atMs: number): void {
  if (message !== undefined) message.deliveredMs = Math.min(message.deliveredMs ?? Infinity, atMs)
}

export class Timelines {
  readonly clients = new Map<string, Timeline>()
  /** Each stream's messages, in their publisher's order. */
  readonly streams = new Map<string, Message[]>()
  /** Receipts of messages that nobody has sent. */
  readonly inventions: Observation[] = []

  /** @param observations in any order of clients, but each client's in its own order */
  constructor(readonly observations: readonly Observation[]) {
    for (const each of observations) if (each.saw === 'sent') this.#sent(each)
    for (const each of observations) this.#add(each)
  }

  of(name: string): Timeline {
    return this.clients.getOrInsertComputed(name, () => new Timeline(name))
  }

  all<Saw extends Observation['saw']>(saw: Saw): Seen<Saw>[] {
    return this.observations.filter((each): each is Seen<Saw> => each.saw === saw)
  }

  /** The clients that have connections of their own to JWP. */
  ownClients(): Timeline[] {
    return [...this.clients.values()].filter((each) => each.carrier === each && each.connections.length > 0)
  }

  /** The message with this payload, such as `state/d0007 12`. */
  messageOf(text: string): Message | undefined {
    const [stream, n] = text.split(' ') as [string, string]
    return this.streams.get(stream)?.[Number(n) - 1]
  }

  /** The streams that are due at a reader. */
  streamsOf({ streams }: Reading): Message[][] {
    return streams.flatMap((name) =>
      name.endsWith('/')
        ? [...this.streams].flatMap(([each, messages]) => (each.startsWith(name) ? [messages] : []))
        : [this.streams.get(name) ?? []],
    )
  }

  /** The readers, in lists that have the same key. Those without a key are left out. */
  readersBy(keyOf: (reading: Reading, name: string) => string | undefined): Timeline[][] {
    const lists = new Map<string, Timeline[]>()
    for (const reader of this.clients.values()) {
      const key = reader.reading && keyOf(reader.reading, reader.name)
      if (key !== undefined) lists.set(key, [...(lists.get(key) ?? []), reader])
    }
    return [...lists.values()]
  }

  /** Each group's members and each other reader, with their receipts in the order of arrival. */
  consumers(): { readonly readers: Timeline[]; readonly receipts: Receipt[] }[] {
    return this.readersBy(({ group }, name) => group ?? name).map((readers) => ({
      readers,
      receipts: readers.flatMap((each) => each.receipts).sort((a, b) => a.atMs - b.atMs),
    }))
  }

  #sent({
    client,
    stream,
    n,
    atMs,
    mayRepeat = false,
    isUnwanted = false,
    isAssumed = false,
  }: Seen<'sent'>): void {
    const messages = this.streams.getOrInsertComputed(stream, () => [])
    messages[n - 1] = {
      stream,
      n,
      publisher: this.of(client),
      sentMs: atMs,
      mayRepeat,
      isUnwanted,
      isAssumed,
    }
    this.of(client).published.push(messages[n - 1]!)
  }

  #add(observation: Observation): void {
    const { atMs } = observation
    const client = this.of(observation.client)
    const latest = client.connections.at(-1)
    const open = latest?.toMs === Infinity ? latest : undefined
    switch (observation.saw) {
      case 'subscribed':
        client.reading = observation
        client.carrier = this.of(observation.via ?? client.name)
        return
      case 'acknowledged':
      case 'received': {
        const message = this.streams.get(observation.stream)?.[observation.n - 1]
        if (open !== undefined) open.workedMs = Math.max(open.workedMs, message?.sentMs ?? 0)
        if (message === undefined) this.inventions.push(observation)
        else if (observation.saw === 'acknowledged') message.acknowledgedMs ??= atMs
        else {
          const { timestamp } = observation
          client.receipts.push({ message, reader: client, connection: latest, atMs, timestamp })
          noteDelivery(message, atMs)
        }
        return
      }
      case 'shown':
        noteDelivery(this.messageOf(observation.text), atMs)
        return
      case 'retained':
        for (const text of Object.values(observation.values)) noteDelivery(this.messageOf(text), atMs)
        return
      case 'abandoned':
        this.streams.get(observation.stream)![observation.n - 1]!.abandonedMs = atMs
        return
      case 'connected':
        if (open !== undefined) open.toMs = atMs
        client.connections.push({ ...observation, fromMs: atMs, toMs: Infinity, workedMs: atMs })
        return
      case 'slept':
        client.sleeps.push({ fromMs: atMs, toMs: Infinity })
        if (open !== undefined) Object.assign(open, { toMs: atMs, isClean: observation.isClean })
        return
      case 'disconnected':
        if (open !== undefined) Object.assign(open, { toMs: atMs, lagMs: observation.lagMs })
        return
      case 'woke':
        client.sleeps.at(-1)!.toMs = atMs
        return
      case 'gap':
      case 'new-session':
        client.notices.push({ saw: observation.saw, reader: client, atMs })
        return
      default:
    }
  }
}
