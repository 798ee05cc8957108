/** Sorts the rehearsal's observations by client and by message. */
import type { Observation, Reading } from './observations.js'

export interface Message {
  readonly stream: string
  readonly n: number
  readonly publisher: Timeline
  readonly sentMs: number
  readonly mayRepeat: boolean
  acknowledgedMs?: number
  isAbandoned?: boolean
}

export interface Receipt {
  readonly message: Message
  readonly reader: Timeline
  readonly atMs: number
}

export interface Connection {
  readonly fromMs: number
  /** Infinity while it is open. */
  toMs: number
  /**
   * When the newest message was sent that a server has acknowledged or delivered on it. The time of arrival proves
   * nothing: a busy client or proxy can take seconds to read what a server wrote before it closed the connection.
   */
  workedMs: number
  readonly isMqtt: boolean
  isClean?: boolean
}

export class Timeline {
  reading: Reading | undefined
  readonly connections: Connection[] = []
  readonly sleeps: { readonly fromMs: number; toMs: number }[] = []
  readonly notices: { readonly saw: 'gap' | 'new-session'; readonly atMs: number }[] = []
  readonly receipts: Receipt[] = []

  constructor(readonly name: string) {}

  /** The names by which JWP knows this client's connections. */
  get names(): string[] {
    return this.reading?.via === undefined ? [this.name] : [this.name, this.reading.via]
  }

  disconnectsIn(fromMs: number, toMs: number): boolean {
    return this.connections.some((each) => each.toMs >= fromMs && each.toMs <= toMs)
  }

  /** When this client has replaced an MQTT connection that ended in this time. */
  mqttReconnectionsIn(fromMs: number, toMs: number): number[] {
    return this.connections
      .filter(
        (each, k) => each.isMqtt && each.fromMs <= toMs && (this.connections[k - 1]?.toMs ?? -1) >= fromMs,
      )
      .map((each) => each.fromMs)
  }

  sleepsIn(fromMs: number, toMs: number): boolean {
    return this.sleeps.some((each) => each.toMs >= fromMs && each.fromMs <= toMs)
  }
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
    return this.clients.get(name) ?? this.clients.set(name, new Timeline(name)).get(name)!
  }

  /** The streams that are due at a reader. */
  streamsOf({ streams }: Reading): Message[][] {
    return streams.flatMap((name) =>
      name.endsWith('/')
        ? [...this.streams].flatMap(([each, messages]) => (each.startsWith(name) ? [messages] : []))
        : [this.streams.get(name) ?? []],
    )
  }

  #sent({ client, stream, n, atMs, mayRepeat = false }: Observation & { saw: 'sent' }): void {
    const messages = this.streams.get(stream) ?? this.streams.set(stream, []).get(stream)!
    messages[n - 1] = { stream, n, publisher: this.of(client), sentMs: atMs, mayRepeat }
  }

  #add(observation: Observation): void {
    const { atMs } = observation
    const client = this.of(observation.client)
    const latest = client.connections.at(-1)
    const open = latest?.toMs === Infinity ? latest : undefined
    switch (observation.saw) {
      case 'subscribed':
        client.reading = observation
        return
      case 'acknowledged':
      case 'received': {
        const message = this.streams.get(observation.stream)?.[observation.n - 1]
        if (open !== undefined) open.workedMs = Math.max(open.workedMs, message?.sentMs ?? 0)
        if (message === undefined) this.inventions.push(observation)
        else if (observation.saw === 'received') client.receipts.push({ message, reader: client, atMs })
        else message.acknowledgedMs ??= atMs
        return
      }
      case 'abandoned':
        this.streams.get(observation.stream)![observation.n - 1]!.isAbandoned = true
        return
      case 'connected':
        if (open !== undefined) open.toMs = atMs
        client.connections.push({
          fromMs: atMs,
          toMs: Infinity,
          workedMs: atMs,
          isMqtt: observation.isMqtt === true,
        })
        return
      case 'slept':
        client.sleeps.push({ fromMs: atMs, toMs: Infinity })
        if (open !== undefined) Object.assign(open, { toMs: atMs, isClean: observation.isClean })
        return
      case 'disconnected':
        if (open !== undefined) open.toMs = atMs
        return
      case 'woke':
        client.sleeps.at(-1)!.toMs = atMs
        return
      case 'gap':
      case 'new-session':
        client.notices.push({ saw: observation.saw, atMs })
        return
      default:
    }
  }
}
