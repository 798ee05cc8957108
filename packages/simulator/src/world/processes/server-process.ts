/**
 * One server process: the real core in a simulated shell. Each simulation event is one turn: the core handles the
 * inputs and then `turn-ended`, and its output leaves as one frame per connection.
 */
import type {
  Address,
  ClientId,
  ClockAddress,
  LinkId,
  LogIndex,
  Platform,
  ServerCommand,
  ServerId,
  ServerMessage,
  Timestamp,
} from '@jwp/protocol'
import { jsonForOneLine, MachineDriver, serverId } from '@jwp/protocol'
import {
  encodeJsonLines,
  ServerCore,
  type GrowthOptions,
  type Limits,
  type mqtt,
  type ServerEffect,
  type ServerEffectOf,
  type ServerEvent,
  type ServerInput,
  type ServerOptions,
  type Timing,
  type TraceWord,
} from '@jwp/server/core'
import { ClockLink } from './clock-link.js'
import type { Connection, ConnectionEnd, Side } from '../network/connection.js'
import type { ConnectionKind, Listener } from '../network/network.js'
import type { Disk } from './disk.js'
import { lineOf, sharedPackets } from './mqtt/wire.js'
import type { RecordShelf } from './record-shelf.js'
import { ServerClients } from './server-clients.js'
import { ServerLinks } from './server-links.js'
import { verifierOf } from './password-hash.js'
import { verifyToken } from './token-issuer.js'
import type { SeenBy } from '../surroundings.js'

export type OperatorAnswer = Extract<ServerEffect, { type: 'answer-operator' }>
export type ProvisionEffect = Extract<ServerEffect, { type: 'start-server' | 'abandon-start' }>

export interface ServerProcessOptions {
  readonly address: Address
  readonly run: number
  readonly remote: Address | undefined
  readonly contacts: readonly Address[]
  readonly clock: ClockAddress
  readonly seed: number
  readonly timing: Timing
  readonly limits: Limits
  readonly growth?: GrowthOptions | undefined
  /** Executes `start-server` and `abandon-start`; absent: these effects are ignored. */
  readonly provision?: (server: ServerProcess, effect: ProvisionEffect) => void
  /** Whether the server takes part in balancing clients. */
  readonly balance: boolean
  /** The disk, which outlives the process. Undefined for a server without persistence. */
  readonly disk: Disk | undefined
  /** The offset of the server's clock, in whole milliseconds. */
  readonly skewMs: number
  /** Whether messages go through the codec, as over real sockets, or are handed over as they are (faster). */
  readonly codec: boolean
  /** Whether client lines that arrive together are handled in one turn. */
  readonly wholeChunks: boolean
  /** The highest feature level that the server supports. */
  readonly newestLevel?: number | undefined
  readonly strict?: ServerOptions['strict']
  /** Needed if the record's home is a file. */
  readonly shelf?: RecordShelf
  /** The server uses external authentication, and accepts the tokens of `TokenIssuer`. */
  readonly outsideAccounts?: boolean | undefined
}

/** How many turns the core may take at one moment before that counts as a busy loop. */
const maxTicksAtOnce = 2_000

/** The events that a server reports to observers. */
export interface ServerWatch {
  serverStarted(server: ServerProcess): void
  serverTurnBegins(server: ServerProcess): void
  serverTurnEnded(server: ServerProcess): void
  /** The server is about to process a timestamp grant from the clock. */
  serverGranted(server: ServerProcess, start: Timestamp, count: number): void
  serverGetsSnapshot(server: ServerProcess, index: LogIndex): void
  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void
  serverSendsMqtt(server: ServerProcess, packets: readonly mqtt.ServerPacket[]): void
  serverRefuses(server: ServerProcess, refusal: ServerEffectOf<'client-refused'>): void
  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void
  serverAnswersOperator(server: ServerProcess, answer: OperatorAnswer): void
  serverDelivers(server: ServerProcess, client: ClientId, lines: readonly Uint8Array[]): void
  serverSkipsHash(server: ServerProcess, isPasswordRight: boolean): void
  serverReports(server: ServerProcess, event: ServerEvent): void
  serverTraces(server: ServerProcess, word: TraceWord): void
  serverEnded(server: ServerProcess): void
  serverThrew(server: ServerProcess, error: unknown): void
}

export class ServerProcess implements Listener {
  readonly options: ServerProcessOptions
  readonly id: ServerId
  readonly core: ServerCore
  readonly #parts: SeenBy<ServerWatch>
  readonly #platform: Platform
  state: 'running' | 'paused' | 'ended' = 'running'
  /** The addresses of known servers, kept for a restart like the real server's contacts file. */
  contacts: readonly Address[]
  /** The client ids that a quota has refused. Only some quotas tell an MQTT client so with a CONNACK. */
  readonly overQuota = new Set<string | undefined>()
  /** Describes how the process ended. */
  endInfo = ''
  /** The effect with which the core stopped itself. Undefined while it runs, and after a crash. */
  stop: Extract<ServerEffect, { type: 'stop' }> | undefined
  endedAtMs: number | undefined
  isAskedToLeave = false
  /** The server's next process, if that restarted with this one's disk. */
  continuedBy: ServerProcess | undefined
  readonly #links: ServerLinks
  readonly #clients: ServerClients
  readonly #clock: ClockLink
  /** The links for the cluster record, by the clock's host. */
  readonly #recordLinks = new Map<string, ClockLink>()
  #inbox: ServerInput[] = []
  #isInTurn = false
  #afterTurn: ServerInput[] = []
  /** The inputs collected from the client chunk that is being read. */
  #gathered: ServerInput[] | undefined
  readonly #driver: MachineDriver<ServerInput, ServerEffect>
  #ticksAtOnce = 0
  #lastTickMs = 0
  #skewMs: number
  /** How far the wall clock is ahead of the core's monotonic time. */
  #calendarMs = 0
  #sleep: { readonly sinceMs: number; readonly calendarByMs: number } | undefined

  constructor(parts: SeenBy<ServerWatch>, options: ServerProcessOptions) {
    this.#parts = parts
    this.#platform = parts.platform
    this.options = options
    this.#skewMs = options.skewMs
    this.contacts = options.contacts
    const incarnation = String(options.run)
    this.id = serverId(options.address.name, incarnation)
    const disk = options.disk?.openForCore({
      stored: (number) => this.receive({ type: 'stored', number }),
      historyStored: () => this.receive({ type: 'history-stored' }),
      failed: (info) => this.receive({ type: 'store-failed', info }),
    })
    this.core = new ServerCore({ ...options, self: options.address, incarnation, disk }, this.#platform)
    this.#driver = new MachineDriver<ServerInput, ServerEffect>(this.core, {
      clock: {
        nowMs: () => this.nowMs,
        at: (atMs, call) => this.#parts.queue.cancellableAt(atMs - this.#skewMs, call),
      },
      alarms: 'exact',
      execute: (effects) => {
        this.#execute(effects)
      },
      due: () => {
        this.#wake()
      },
      turns: {
        endInput: { type: 'turn-ended' },
        // Each simulation event begins and ends its own turn, so nothing needs scheduling.
        soon: () => undefined,
        ended: () => {
          this.#flush()
          this.#parts.observers.serverTurnEnded(this)
        },
      },
    })
    this.#links = new ServerLinks(parts.network, {
      host: this.host,
      codec: options.codec,
      isRunning: () => this.state === 'running',
      receive: (inputs) => this.#receiveAll(inputs),
    })
    this.#clients = new ServerClients(this.#platform, {
      id: this.id,
      wholeChunks: options.wholeChunks,
      receive: (input) => this.receive(input),
      receiveTogether: (read) => this.#receiveTogether(read),
    })
    this.#clock = new ClockLink(parts.network, this.host, (input) => this.receive(input))
  }

  get host(): string {
    return this.options.address.name
  }

  /** As the shell's Date.now(): whole milliseconds of this machine's own time. */
  get nowMs(): number {
    return Math.floor(this.#parts.queue.nowMs) + this.#skewMs
  }

  get isAlive(): boolean {
    return this.state !== 'ended'
  }

  /** The host at the other end of a link, for transcripts. */
  peerOf(link: LinkId): string {
    const open = this.#links.open.get(link)
    if (open === undefined) return '?'
    return open.side === 'dialler' ? open.connection.acceptorHost : open.connection.diallerHost
  }

  connectionOf(link: LinkId): Connection | undefined {
    return this.#links.open.get(link)?.connection
  }

  peerOfClient(client: ClientId): string {
    return this.#clients.open.get(client)?.connection.diallerHost ?? '?'
  }

  /** The hosts of the connected clients. */
  get clientHosts(): string[] {
    return [...this.#clients.open.keys()].map((client) => this.peerOfClient(client))
  }

  /** The name in that client's last LOGIN or REGISTER. */
  usernameOf(client: ClientId): string {
    return this.#clients.usernameOf(client)
  }

  start(): void {
    const { host, port } = this.options.address
    this.#parts.network.listen(`${host}:${port}`, this)
    this.#parts.observers.serverStarted(this)
    this.receive({ type: 'start' })
  }

  accept(connection: Connection, kind: ConnectionKind): ConnectionEnd {
    return kind === 'client' || kind === 'mqtt'
      ? this.#clients.accept(connection, kind === 'mqtt')
      : this.#links.accept(connection)
  }

  /** SIGKILL: nothing is sent any more; the kernel ends the connections. */
  crash(): void {
    this.#end('crashed', (connection, side) => connection.crashFrom(side))
  }

  /** SIGSTOP: the kernel goes on accepting and receiving, the process does nothing. */
  pause(): void {
    if (this.state === 'running') this.state = 'paused'
  }

  /**
   * Resumes a paused process (SIGCONT). As in a real event loop, overdue timers run before the input that has arrived
   * meanwhile.
   */
  resume(): void {
    if (this.state !== 'paused') return
    this.#endSleep()
    this.state = 'running'
    const inbox = this.#inbox
    this.#inbox = []
    this.#burst([{ type: 'tick' }, ...inbox])
  }

  /** SIGTERM. */
  askToLeave(): void {
    this.isAskedToLeave = true
    this.receive({ type: 'leave' })
  }

  fillDisk(): void {
    if (this.options.disk === undefined) return
    this.isAskedToLeave = true
    this.options.disk.fill()
  }

  /** Moves the machine's monotonic clock forward. Running timers are not affected. */
  jump(byMs: number): void {
    this.#skewMs += byMs
  }

  /** Moves the machine's wall clock forward or back. */
  setCalendar(byMs: number): void {
    this.#calendarMs += byMs
    this.#tellCalendar()
  }

  /**
   * Suspends the machine. Its monotonic clock stands still until anything resumes it, and its wall clock jumps then.
   * @returns a function that wakes it, unless it has resumed already
   */
  sleep(calendarByMs: number): () => void {
    this.pause()
    const sleep = (this.#sleep = { sinceMs: this.#parts.queue.nowMs, calendarByMs })
    return () => {
      if (this.#sleep === sleep) this.resume()
    }
  }

  #endSleep(): void {
    if (this.#sleep === undefined) return
    const sleptMs = Math.floor(this.#parts.queue.nowMs - this.#sleep.sinceMs)
    this.#skewMs -= sleptMs
    this.#calendarMs += sleptMs + this.#sleep.calendarByMs
    this.#sleep = undefined
    this.#tellCalendar()
  }

  #tellCalendar(): void {
    const input = { type: 'calendar', unixMs: this.nowMs + this.#calendarMs } as const
    // A real server checks the wall clock before it reads the input that arrived during a pause.
    if (this.state !== 'paused') this.receive(input)
    else this.#inbox = [input, ...this.#inbox.filter(({ type }) => type !== 'calendar')]
  }

  /** Resets the link to the parent: both sides are notified, and data in flight is lost. */
  breakLinkToParent(): void {
    const { parent } = this.core.inspect()
    if (parent === undefined) return
    for (const link of this.#links.open.keys())
      if (parent.startsWith(`${this.peerOf(link)}#`)) this.#links.open.get(link)?.connection.reset()
  }

  /** The sockets of all links of this server are full until the returned function is called. */
  fillLinks(): () => void {
    const links = [...this.#links.open.keys()]
    for (const link of links) this.receive({ type: 'link-blocked', link })
    return () => {
      for (const link of links) if (this.#links.open.has(link)) this.receive({ type: 'link-drained', link })
    }
  }

  /** The socket of the client on that host is full, until the returned function is called. */
  fillClient(host: string): () => void {
    const [client] =
      [...this.#clients.open].find(([, socket]) => socket.connection.diallerHost === host) ?? []
    if (client === undefined) return () => undefined
    this.receive({ type: 'client-blocked', client })
    return () => {
      if (this.#clients.open.has(client)) this.receive({ type: 'client-drained', client })
    }
  }

  receive(input: ServerInput): void {
    if (this.#gathered !== undefined) this.#gathered.push(input)
    else this.#receiveAll([input])
  }

  #receiveAll(inputs: readonly ServerInput[]): void {
    if (inputs.length === 0) return
    if (this.#isInTurn) this.#afterTurn.push(...inputs)
    else if (this.state === 'running') this.#burst(inputs)
    else if (this.state === 'paused') this.#inbox.push(...inputs)
  }

  /**
   * Runs one turn. Input that the turn triggers, as by resuming a client, waits for the next turn, as with a real
   * socket.
   */
  #burst(inputs: readonly ServerInput[]): void {
    this.#isInTurn = true
    this.#turn(inputs)
    this.#isInTurn = false
    const next = this.#afterTurn
    this.#afterTurn = []
    this.#receiveAll(next)
  }

  #turn(inputs: readonly ServerInput[]): void {
    this.#parts.observers.serverTurnBegins(this)
    for (const input of inputs)
      if (input.type === 'clock-granted') this.#parts.observers.serverGranted(this, input.start, input.count)
      else if (input.type === 'link-message' && input.message.type === 'SNAPSHOT')
        this.#parts.observers.serverGetsSnapshot(this, input.message.index)
    try {
      this.#driver.turn(inputs)
    } catch (error) {
      this.#threw(error)
    }
  }

  #threw(error: unknown): void {
    this.#parts.observers.serverThrew(this, error)
    this.crash()
  }

  #wake(): void {
    const { nowMs } = this
    this.#ticksAtOnce = nowMs === this.#lastTickMs ? this.#ticksAtOnce + 1 : 0
    this.#lastTickMs = nowMs
    if (this.#ticksAtOnce > maxTicksAtOnce)
      return this.#threw(new Error('busy loop: the core asks for ticks without end at one moment'))
    // A paused process is ticked when it wakes up.
    if (this.state === 'running') this.#burst([...this.#links.takeProgress(), { type: 'tick' }])
  }

  #execute(effects: readonly ServerEffect[]): void {
    for (const effect of effects) {
      if (this.state === 'ended') return
      this.#do(effect)
    }
  }

  #do(effect: ServerEffect): void {
    const { observers } = this.#parts
    switch (effect.type) {
      case 'send':
        observers.serverSends(this, effect.link, effect.message)
        return this.#links.send(effect)
      case 'dial':
        return this.#links.dial(effect.link, effect.address)
      case 'close':
        return this.#closeLink(effect.link)
      case 'deliver': {
        const lines = encodeJsonLines(effect.events, this.#platform)
        for (const client of effect.clients) {
          observers.serverDelivers(this, client, lines)
          this.#clients.open.get(client)?.writeChunks(lines)
        }
        return
      }
      case 'send-to-client':
        observers.serverTells(this, effect.client, effect.command)
        this.#clients.open.get(effect.client)?.writeLine(jsonForOneLine(effect.command))
        return
      case 'mqtt-send':
        observers.serverSendsMqtt(this, effect.packets)
        return this.#clients.open.get(effect.client)?.writeLine(lineOf(effect.packets, this.#platform))
      // No simulated client subscribes to statistics.
      case 'mqtt-sample':
        return
      case 'mqtt-deliver': {
        const line = lineOf(sharedPackets(effect, this.#platform), this.#platform)
        for (const client of effect.clients) this.#clients.open.get(client)?.writeLine(line)
        return
      }
      case 'close-client':
        return this.#clients.close(effect.client)
      case 'pause-client':
        return this.#clients.open.get(effect.client)?.pause()
      case 'resume-client':
        return this.#clients.open.get(effect.client)?.resume()
      case 'ask-clock':
        return this.#clock.ask(effect)
      case 'ask-record':
        return this.#askRecord(effect)
      case 'hash-secret':
      case 'check-secret':
        return this.#hash(effect)
      case 'answer-operator':
        return observers.serverAnswersOperator(this, effect)
      case 'ask-accounts':
        return this.#verify(effect)
      case 'traced':
        return observers.serverTraces(this, effect.word)
      case 'start-server':
      case 'abandon-start':
        return this.options.provision?.(this, effect)
      case 'remember-contacts':
        this.contacts = effect.contacts
        return
      case 'store':
        return this.options.disk?.write(effect.change)
      case 'write-history':
        return this.options.disk?.writeHistory(effect.write)
      case 'client-refused':
        if (effect.code === 'no-room') this.overQuota.add(effect.clientId)
        return observers.serverRefuses(this, effect)
      case 'report':
        return observers.serverReports(this, effect.event)
      case 'stop':
        this.stop = effect
        return this.#end(`stopped (${effect.exitCode}): ${effect.info}`, (connection, side) =>
          connection.closeFrom(side),
        )
    }
  }

  #flush(): void {
    this.#links.flush()
    this.#clients.flush()
  }

  #closeLink(link: LinkId): void {
    if (!this.#links.close(link)) return
    // Also discard the link's input that a paused process has not read yet.
    if (this.#inbox.length > 0)
      this.#inbox = this.#inbox.filter((input) => !('link' in input) || input.link !== link)
  }

  #receiveTogether(read: () => void): void {
    const inputs: ServerInput[] = []
    this.#gathered = inputs
    read()
    this.#gathered = undefined
    this.#receiveAll(inputs)
  }

  /** A stand-in for scrypt that costs time but no work. */
  #hash(effect: Extract<ServerEffect, { type: 'hash-secret' | 'check-secret' }>): void {
    const salt = effect.salt ?? this.#platform.sha256Hex(`${this.id} ${effect.job}`).slice(0, 32)
    const verifier = verifierOf(this.#platform, salt, effect.secret)
    const ticket = this.#platform.sha256Hex(`ticket ${this.id} ${effect.job}`)
    const isProven = effect.type === 'check-secret' && effect.isProven === true
    if (isProven) this.#parts.observers.serverSkipsHash(this, verifier === effect.verifier)
    const hashMs = this.#parts.random.between(20, 60)
    this.#parts.queue.after(isProven ? 0 : hashMs, () => {
      const { job } = effect
      if (effect.type === 'hash-secret') this.receive({ type: 'secret-hashed', job, salt, verifier, ticket })
      else this.receive({ type: 'secret-checked', job, ok: isProven || verifier === effect.verifier, ticket })
    })
  }

  #verify({ job, question }: Extract<ServerEffect, { type: 'ask-accounts' }>): void {
    const { queue, random } = this.#parts
    queue.after(random.between(0, 30), () =>
      this.receive({ type: 'accounts-answered', job, answer: verifyToken(question.token!, queue.nowMs) }),
    )
  }

  #askRecord(effect: ServerEffectOf<'ask-record'>): void {
    const { clock, nonce } = effect
    if (clock !== undefined) return this.#recordLinkTo(clock.host).askRecord(clock, effect)
    this.options.shelf!.askFile(effect, (shown) => this.receive({ type: 'record-answered', nonce, ...shown }))
  }

  #recordLinkTo(clock: string): ClockLink {
    const link =
      this.#recordLinks.get(clock) ??
      new ClockLink(this.#parts.network, this.host, (input) => this.receive(input))
    this.#recordLinks.set(clock, link)
    return link
  }

  #end(how: string, endConnection: (connection: Connection, side: Side) => void): void {
    if (this.state === 'ended') return
    if (this.stop !== undefined) this.#flush()
    this.state = 'ended'
    this.#driver.stop()
    this.endInfo = how
    this.endedAtMs = this.#parts.queue.nowMs
    this.#links.endAll(endConnection)
    this.#clients.endAll(endConnection)
    this.#clock.close()
    for (const link of this.#recordLinks.values()) link.close()
    this.options.disk?.close({ inOrder: this.stop !== undefined })
    this.#inbox = []
    this.#parts.observers.serverEnded(this)
  }
}
