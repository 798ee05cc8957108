/**
 * A browser's EventSource together with the server's `EventSession` for it. It keeps nothing but its last event id, loses
 * its connection now and then, and reconnects to any server, as behind a load balancer.
 */
import {
  anonymous,
  asSessionToken,
  positionAtEnd,
  type LinePosition,
  type ReplayStart,
  type ServerCommand,
} from '@jwp/protocol'
import { EventSession, parseEventId, type LogPosition, type ServerInputOf } from '@jwp/server/core'
import type { Surroundings } from '../surroundings.js'
import { LineSocket } from './line-socket.js'
import type { ServerProcess } from './server-process.js'

export interface EventSourceOptions {
  readonly name: string
  readonly from: ReplayStart | undefined
  /** The running servers, by `host:port`. */
  readonly servers: () => ReadonlyMap<string, Pick<ServerProcess, 'core' | 'state'>>
}

const retryMs = 100
const catchUpTimeoutMs = 2_000
/**
 * The client reconnects after this long without data. It exceeds the server's ping interval, as does the interval
 * between a real event stream's heartbeats.
 */
const silenceLimitMs = 12_000

export class EventSourceClient {
  readonly options: EventSourceOptions
  readonly got: LinePosition[] = []
  /** Each reconnection: its last event id, and how many messages had come by then. */
  readonly resumptions: { readonly cursor: LogPosition; readonly count: number }[] = []
  /** The first event id that the client received. */
  since: LogPosition | undefined
  /** When the client was last told of lost messages. */
  lastGapMs: number | undefined
  connections = 0
  readonly #parts: Surroundings
  #lastEventId = ''
  #socket: LineSocket | undefined
  #heardMs = 0
  #isFlaky = true

  constructor(parts: Surroundings, options: EventSourceOptions) {
    this.options = options
    this.#parts = parts
    this.#connect(undefined)
  }

  /** Stops dropping the connection at random. Called when the fault phase ends. */
  settle(): void {
    this.#isFlaky = false
  }

  /** @param last the index of the last activity with a topic */
  whyWaiting(last: number): string | undefined {
    const index = parseEventId(this.#lastEventId)?.index ?? 0
    return this.#socket === undefined || index < last ? `has got ${index} of ${last}` : undefined
  }

  #connect(wanted: string | undefined, untilMs = this.#parts.queue.nowMs + catchUpTimeoutMs): void {
    const { queue, random, network, platform } = this.#parts
    const servers = this.options.servers()
    if (servers.size === 0) return this.#retry()
    const endpoint = wanted !== undefined && servers.has(wanted) ? wanted : random.pick([...servers.keys()])
    const { core: server, state } = servers.get(endpoint)!
    // A paused server reads the request, and starts its timeout, only when it resumes.
    if (state === 'paused') return queue.after(1, () => this.#connect(endpoint))
    const cursor = parseEventId(this.#lastEventId)
    if (cursor !== undefined && server.isBehind(cursor) && queue.nowMs < untilMs)
      return queue.after(20, () => this.#connect(endpoint, untilMs))
    if (cursor !== undefined && server.isStranded(cursor)) return this.#retry()
    network.dial(this.options.name, endpoint, 'client', {
      failed: () => this.#retry(),
      opened: (connection) => {
        const token = asSessionToken(
          platform.sha256Hex(`${this.options.name} ${++this.connections}`).slice(0, 32),
        )
        const resume = cursor && { cursor, lineage: server.lineageTo(cursor), session: token }
        if (cursor !== undefined) this.resumptions.push({ cursor, count: this.got.length })
        const drop = (to?: string): void => this.#drop(socket, to)
        const session = new EventSession(
          { credentials: { username: anonymous }, filters: ['room/+'], from: this.options.from, resume },
          {
            toServer: (command) => socket.writeLine(JSON.stringify(asJson(command))),
            write: (text) => this.#read(socket, text),
            reject: () => drop(),
            end: drop,
          },
        )
        const socket: LineSocket = new LineSocket(connection, 'dialler', platform, {
          line: (line) => {
            if (this.#socket !== socket) return
            this.#heardMs = queue.nowMs
            const position = positionAtEnd(line)
            const command = position === undefined ? (JSON.parse(line) as ServerCommand) : undefined
            // Unlike a real event stream, the simulated connection is not pinned to its server, so it follows
            // redirects.
            if (command?.command === 'REDIRECT') return drop(`${command.hostname}:${command.port}`)
            if (command === undefined) session.message(position!, line)
            else session.command(command)
            if (this.#socket === socket) socket.flush()
          },
          closed: () => drop(),
        })
        this.#socket = socket
        this.#heardMs = queue.nowMs
        this.#watch(socket)
        queue.after(0, () => {
          session.start(platform)
          socket.flush()
        })
        return socket
      },
    })
  }

  #read(socket: LineSocket, text: string): void {
    if (this.#socket !== socket) return
    for (const line of text.split('\n')) {
      if (line === 'event: gap' || line === 'event: incomplete') this.lastGapMs = this.#parts.queue.nowMs
      if (line.startsWith('id: ')) this.#lastEventId = line.slice(4)
      const position = line.startsWith('data: ') ? positionAtEnd(line) : undefined
      if (position !== undefined) this.got.push(position)
    }
    this.since ??= parseEventId(this.#lastEventId)
    const isInThePast = parseEventId(this.#lastEventId)?.pending !== undefined
    if (this.#isFlaky && this.#parts.random.chance(isInThePast ? 0.3 : 0.01)) this.#drop(socket)
  }

  #watch(socket: LineSocket): void {
    const { queue } = this.#parts
    queue.after(1_000, () => {
      if (queue.nowMs - this.#heardMs > silenceLimitMs) this.#drop(socket)
      if (this.#socket === socket) this.#watch(socket)
    })
  }

  #drop(socket: LineSocket, to?: string): void {
    if (this.#socket !== socket) return
    this.#socket = undefined
    socket.close()
    if (to === undefined) this.#retry()
    else this.#connect(to)
  }

  #retry(): void {
    this.#parts.queue.after(retryMs, () => this.#connect(undefined))
  }
}

/** The simulated connection carries JSON lines. */
function asJson(command: ServerInputOf<'client-command'>['command']): object {
  if (command instanceof Error) throw command
  switch (command.type) {
    case 'login': {
      const { username, features, choice, resume } = command.request
      const subscribe = choice?.filters.length === 0 ? undefined : choice?.filters
      return {
        command: 'LOGIN',
        username,
        features: features.usesTopics ? ['resume', 'topics'] : ['resume'],
        broadcasts: choice?.broadcasts,
        subscribe,
        resume,
      }
    }
    case 'subscribe':
      return { command: 'SUBSCRIBE', filters: command.filters, from: command.from }
    case 'confirm':
      return { command: 'DELIVERED', epoch: command.epoch, index: command.index }
    default:
      return { command: command.type.toUpperCase() }
  }
}
