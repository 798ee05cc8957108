/**
 * A simulated cluster of real cores. It starts the plan's processes, injects its faults and ends them. All checking is
 * left to observers.
 */
import type { Address, LogIndex, Platform } from '@jwp/protocol'
import { Random } from '@jwp/protocol'
import type { ClusterRecord, MemberId } from '@jwp/protocol/internal'
import type { StoredState } from '@jwp/server/core'
import { EventQueue } from './event-queue.js'
import type { FaultScene } from './faults/fault-scene.js'
import { strikeFault } from './faults/strike-fault.js'
import { findTarget, type Target } from './faults/target.js'
import { Hosts, type StartOptions } from './hosts.js'
import { Network } from './network/network.js'
import { Observers, type Observer } from './observers.js'
import type { MqttClientPlan } from './plan/mqtt-plan.js'
import type { OccupantPlan } from './plan/occupant-plan.js'
import type { WorkerPlan } from './plan/worker-plan.js'
import type {
  ClientPlan,
  MembersPlan,
  RoomsPlan,
  ServerPlan,
  VisitPlan,
  WorldPlan,
} from './plan/world-plan.js'
import { EventSourceClient } from './processes/event-source-client.js'
import { Account } from './processes/account.js'
import type { ClientProcess } from './processes/client-process.js'
import { ClockProcess } from './processes/clock-process.js'
import { ClockReplicas } from './processes/clock-replicas.js'
import { CounterClient } from './processes/counter-client.js'
import { LeaseClient } from './processes/lease-client.js'
import { Dialler } from './processes/dialler.js'
import type { Directory } from './processes/directory.js'
import { ForeignServer, type ForeignEra } from './processes/foreign-server.js'
import { Worker } from './processes/groups/worker.js'
import { HistoryReader } from './processes/history-reader.js'
import { LibraryClient } from './processes/library-client.js'
import { GreedyClient, greedyUser, modestUser, type GreedyVisit } from './processes/mqtt/greedy-client.js'
import { MqttClient } from './processes/mqtt/mqtt-client.js'
import { Occupant } from './processes/occupant.js'
import { Phone } from './processes/phone.js'
import { PlainClient } from './processes/plain-client.js'
import { Provisioner } from './processes/provisioner.js'
import { accountRequest, firstBatchRequest, MemberClient } from './processes/member-client.js'
import { Promoter } from './processes/promoter.js'
import { RecordShelf } from './processes/record-shelf.js'
import { RoomClient } from './processes/room-client.js'
import type { ServerProcess } from './processes/server-process.js'
import { IndependentClient } from './processes/independent-client.js'
import { User, type UserVisit } from './processes/user.js'
import { VisitClient } from './processes/visit-client.js'
import { VisitorClient } from './processes/visitor-client.js'
import type { WorldParts } from './world-parts.js'

/** 2026-01-01: simulated time starts at a date that timestamps can represent. */
const worldStartMs = 1_767_225_600_000
const programs = {
  library: LibraryClient,
  independent: IndependentClient,
  plain: PlainClient,
  visitor: VisitorClient,
} as const

const watchRule = { who: 'everyone', may: 'subscribe', filter: '$sys/clients', verdict: 'allow' } as const

export class World implements FaultScene {
  readonly plan: WorldPlan
  readonly queue = new EventQueue(worldStartMs)
  readonly network: Network
  readonly clock: ClockProcess
  readonly shelf: RecordShelf
  readonly clockReplicas: ClockReplicas | undefined
  /** All server processes, including dead ones, in start order. */
  readonly servers: readonly ServerProcess[]
  readonly clients: ClientProcess[] = []
  /**
   * Clients with topic subscriptions. They do not get every message, so only observers with `watchesTopics` see them.
   */
  readonly topicClients: ClientProcess[] = []
  readonly users: readonly User[]
  /** Clients of the `room/` topics, whose ACLs change. */
  readonly roomClients: RoomClient[] = []
  readonly eventSources: EventSourceClient[] = []
  readonly mqttClients: MqttClient[] = []
  readonly greedyClients: GreedyClient[] = []
  readonly #quotaAccounts = { greedy: new Account(greedyUser), modest: new Account(modestUser) }
  readonly workers: Worker[] = []
  readonly occupants: Occupant[] = []
  readonly phones: Phone[] = []
  readonly counters: CounterClient[] = []
  readonly leaseClients: LeaseClient[] = []
  readonly historyReader: HistoryReader | undefined
  /** The batches of accounts that operators have sent, by request id. */
  readonly batches = new Map<number, readonly { readonly username: string; readonly secret: string }[]>()
  /** Clients whose accounts change. */
  readonly members: MemberClient[] = []
  readonly newcomers = new Set<string>()
  readonly #parts: WorldParts
  readonly #observers = new Observers()
  readonly #topicObservers = new Observers()
  readonly #hosts: Hosts
  #endings: (() => void)[] = []

  get platform(): Platform {
    return this.#parts.platform
  }

  constructor(plan: WorldPlan, platform: Platform, observers: readonly Observer[]) {
    this.plan = plan
    for (const observer of observers) this.observe(observer)
    const random = new Random(plan.seed ^ 0x0ddba11)
    this.network = new Network(this.queue, plan.network, plan.seed)
    this.#parts = { queue: this.queue, random, network: this.network, platform, observers: this.#observers }
    const provisioner =
      plan.growth === undefined
        ? undefined
        : new Provisioner(this.#parts, plan.growth, (server) => this.addServer(server))
    this.shelf = new RecordShelf(this.#parts, (id) => this.#hosts.memberOf(id))
    this.clock = new ClockProcess(this.#parts, this.shelf)
    this.clock.start()
    this.clock.isErratic = plan.hasErraticClock === true
    this.clockReplicas = plan.clockReplicas && new ClockReplicas(this.#parts, this.clock, plan.clockReplicas)
    const clocks = this.clockReplicas?.addresses ?? { host: this.clock.host, port: this.clock.port }
    this.#hosts = new Hosts(this.#parts, plan, clocks, provisioner, this.shelf)
    this.servers = this.#hosts.servers
    for (const server of plan.servers) this.queue.after(server.startAtMs, () => this.startServer(server.name))
    for (const client of plan.clients) this.queue.after(client.startAtMs, () => this.startClient(client))
    for (const client of plan.mqttClients ?? [])
      this.queue.after(client.startAtMs, () => this.startMqttClient(client))
    for (const worker of plan.workers ?? [])
      this.queue.after(worker.startAtMs, () => this.startWorker(worker))
    for (const occupant of plan.occupants ?? [])
      this.queue.after(occupant.startAtMs, () => this.startOccupant(occupant))
    for (const phone of plan.phones ?? [])
      this.queue.after(phone.startAtMs, () =>
        this.phones.push(new Phone(this.#parts, phone, this.#endpointsOf(phone.servers))),
      )
    const accounts = new Map<string, Account>()
    this.users = (plan.users ?? []).map((user) => {
      const username = user.device?.of ?? user.name
      const account = accounts.get(username) ?? new Account(username)
      accounts.set(username, account)
      return new User(this.#parts, user, account, (its, visit, name) => this.#startVisit(its, visit, name))
    })
    const others = plan.rooms?.letters === true ? this.roomClients : undefined
    const asksForPast = plan.rooms?.asksForPast === true
    // A client can still read lines that were sent before the last server crashed.
    const lastOrdered = (): LogIndex =>
      Math.max(
        0,
        ...(this.alive().length > 0 ? this.alive() : this.servers).map(
          (server) => server.core.inspect().lastIndex,
        ),
      )
    for (const { startAtMs, ...client } of plan.rooms?.clients ?? []) {
      const servers = plan.servers.map(({ name }) => name)
      this.queue.after(startAtMs, () =>
        this.roomClients.push(
          new RoomClient(this.#withDirectory(), {
            ...client,
            lastOrdered,
            others,
            asksForPast,
            sendsRequests: plan.rooms?.requests === true,
            servers: this.#endpointsOf(servers),
          }),
        ),
      )
    }
    for (const { atMs, server, who, may, filter, verdict } of plan.rooms?.changes ?? []) {
      const change = { who, may: may ?? 'subscribe', filter, verdict } as const
      this.queue.after(atMs, () => {
        const alive = this.alive()
        alive[server % Math.max(1, alive.length)]?.receive({ type: 'change-access', request: 0, change })
      })
    }
    if (plan.isWatched === true)
      this.queue.after(1_000, () =>
        this.alive()[0]?.receive({ type: 'change-access', request: 0, change: watchRule }),
      )
    this.#startEventSource(plan.rooms?.eventSource)
    this.#startMembers(plan.members)
    for (let k = 0; k < (plan.leaseClients ?? 0); k++) {
      const servers = [...this.#endpointsOf(plan.servers.map(({ name }) => name))]
      // Rotate the list, so that each client starts at a different server.
      servers.push(...servers.splice(0, k))
      this.leaseClients.push(new LeaseClient(this.#parts, `lease${k}`, servers, plan.minInSync !== undefined))
    }
    for (let k = 0; k < (plan.counters ?? 0); k++)
      this.counters.push(
        new CounterClient(this.#parts, `k${k}`, this.#endpointsOf(plan.servers.map(({ name }) => name))),
      )
    if (plan.recordHome !== undefined && plan.isUnattended !== true)
      new Promoter(this, (id) => this.#hosts.memberOf(id)).watch()
    if (plan.readsHistory === true) this.historyReader = new HistoryReader(this.#parts, () => this.alive())
    for (const fault of plan.faults) {
      if (fault.atMs < plan.harmMs) this.queue.after(fault.atMs, () => strikeFault(this, fault))
    }
  }

  observe(observer: Observer): void {
    this.#observers.add(observer)
    if (observer.watchesTopics === true) this.#topicObservers.add(observer)
  }

  /** The record of a strict cluster. */
  get record(): ClusterRecord | undefined {
    return this.clock.record ?? this.shelf.latest
  }

  /** Whether the record lists this server. A member with a disk is named after the first process that used it. */
  isMember(server: ServerProcess): boolean {
    const { disk } = server.options
    const users = disk === undefined ? [server] : this.servers.filter(({ options }) => options.disk === disk)
    return users.some(({ id }) => this.record?.members.includes(id))
  }

  isSpared(server: ServerProcess): boolean {
    if (this.plan.sparesLastMember !== true || server.options.disk !== undefined) return false
    const isStaying = (id: MemberId): boolean =>
      !this.#hosts.memberOf(id).isLost && !this.servers.some((each) => each.id === id && each.isAskedToLeave)
    return !(this.record?.members ?? []).some((id) => id !== server.id && isStaying(id))
  }

  /** Milliseconds since the world began. */
  get elapsedMs(): number {
    return this.queue.nowMs - worldStartMs
  }

  advance(ms: number): void {
    const untilMs = this.queue.nowMs + ms
    while (this.queue.step(untilMs));
  }

  /** @returns whether the condition became true in time */
  advanceUntil(isTrue: () => boolean, withinMs: number, stepMs = 50): boolean {
    const untilMs = this.queue.nowMs + withinMs
    while (!isTrue()) {
      if (this.queue.nowMs >= untilMs) return false
      this.advance(Math.min(stepMs, untilMs - this.queue.nowMs))
    }
    return true
  }

  /** Ends the fault phase: lasting faults end, the clock restarts, and clients stop publishing. */
  heal(): void {
    const endings = this.#endings
    this.#endings = []
    for (const end of endings) end()
    this.clock.start()
    this.clock.isErratic = false
    if (this.plan.minInSync !== undefined) this.#keepServersRunning()
    for (const client of [
      ...this.clients,
      ...this.topicClients,
      ...this.roomClients,
      ...this.members,
      ...this.mqttClients,
      ...this.counters,
      ...this.leaseClients,
      ...this.occupants,
    ])
      client.stopPublishing()
    for (const client of [...this.users, ...this.eventSources]) client.settle()
    this.historyReader?.stop()
  }

  /** A strict cluster waits for its members, including one that is still shutting down. */
  #keepServersRunning(): void {
    for (const { host } of [...this.servers]) this.startAgain(host)
    if (this.servers.some(({ isAlive, isAskedToLeave }) => isAlive && isAskedToLeave))
      this.queue.after(100, () => this.#keepServersRunning())
  }

  #startEventSource(plan: RoomsPlan['eventSource']): void {
    if (plan === undefined) return
    const options = {
      name: 'e0',
      from: plan.last === 0 ? undefined : { last: plan.last },
      servers: () => new Map(this.alive().map((server) => [this.#endpointsOf([server.host])[0]!, server])),
    }
    this.queue.after(plan.startAtMs, () =>
      this.eventSources.push(new EventSourceClient(this.#parts, options)),
    )
  }

  #startMembers({ members, changes }: MembersPlan = { members: [], changes: [] }): void {
    for (const { name, servers, startAtMs } of members) {
      const options = this.#withServers(servers, {
        name,
        isBanned: () => this.alive().some(({ core }) => core.inspect().isBanned(name)),
      })
      this.queue.after(startAtMs, () => this.members.push(new MemberClient(this.#parts, options)))
    }
    for (const [k, change] of changes.entries())
      this.queue.after(change.atMs, () => this.#changeMember(change, k))
  }

  #changeMember({ server, username, does, isRandom }: MembersPlan['changes'][number], k: number): void {
    const alive = this.alive()
    const target = alive[server % Math.max(1, alive.length)]
    const member = this.members.find((each) => each.username === username)
    if (does === 'renew') return member?.changeSecret()
    const newSecret = (secret: string): { secret: string; randomSalt?: string } =>
      isRandom === true && member !== undefined
        ? { secret, randomSalt: this.platform.sha256Hex(secret).slice(0, 32) }
        : { secret }
    const password = newSecret(`secret ${k} of an operator`)
    if (does === 'passwd' || does === 'add') member?.learns(password.secret, isRandom)
    if (does === 'add') {
      if (member === undefined) return
      const accounts = [
        { username, ...password },
        { username: `spare${k}`, ...newSecret(`spare secret ${k}`) },
      ]
      const request = firstBatchRequest + k
      this.batches.set(request, accounts)
      return target?.receive({ type: 'add-accounts', request, accounts, by: 'operator' })
    }
    const change = does === 'passwd' ? { does, ...password } : { does }
    target?.receive({
      type: 'change-account',
      request: accountRequest,
      change: { username, by: 'operator', ...change },
    })
  }

  /** Starts a server for the first time, or again as a new incarnation that remembers its contacts. */
  startServer(name: string, how?: StartOptions): ServerProcess {
    return this.#hosts.start(name, how)
  }

  addServer(plan: ServerPlan): ServerProcess {
    this.#hosts.add(plan)
    return this.startServer(plan.name)
  }

  /** A server whose folder was made from a backup. */
  addRestored(plan: ServerPlan, state: StoredState): ServerProcess {
    this.#hosts.diskOf(plan.name).restore(state)
    return this.addServer({ ...plan, disk: true })
  }

  startClient({ servers, program = 'independent', ...plan }: ClientPlan): ClientProcess {
    const { topics } = plan
    const parts = topics === undefined ? this.#parts : { ...this.#parts, observers: this.#topicObservers }
    const options = this.#withServers(servers, { ...plan, hasTokens: this.plan.hasTokens })
    const client = new programs[program](parts, options)
    if (topics === undefined) this.clients.push(client)
    else this.topicClients.push(client)
    for (const { atMs, does, filter } of topics?.changes ?? [])
      this.queue.after(Math.max(0, atMs - this.elapsedMs), () => {
        if (client.isAlive) client.choose(does, filter)
      })
    client.start()
    return client
  }

  startMqttClient(plan: MqttClientPlan): void {
    this.mqttClients.push(new MqttClient(this.#withDirectory(), plan))
  }

  startGreedy(visit: GreedyVisit): void {
    this.greedyClients.push(new GreedyClient(this.#withDirectory(), this.#quotaAccounts[visit.user], visit))
  }

  startWorker(plan: WorkerPlan): void {
    this.workers.push(new Worker(this.#withDirectory(), plan))
  }

  startOccupant(plan: OccupantPlan): void {
    this.occupants.push(new Occupant(this.#parts, plan, this.#endpointsOf(plan.servers)))
  }

  #withDirectory(): WorldParts & Directory {
    const endpointOf = (server: string): string => this.#endpointsOf([server])[0]!
    return { ...this.#parts, endpointOf, serverAt: (at) => this.serverAt(at) }
  }

  #startVisit({ account, plan, durable }: User, { servers, program }: VisitPlan, name: string): UserVisit {
    const options = this.#withServers(servers, {
      name,
      ackLevel: 'logged',
      publishEveryMs: undefined,
      device: plan.device?.name,
      durable,
    } as const)
    const client =
      program === 'library'
        ? new LibraryClient(this.#parts, { ...options, username: account.username }, account)
        : new VisitClient(this.#parts, options, account, program === 'careful')
    this.clients.push(client)
    client.start()
    return client
  }

  /** `servers` is resolved on each read, because servers may move. */
  #withServers<Options>(
    names: readonly string[],
    options: Options,
  ): Options & { readonly servers: string[] } {
    const locate = (): string[] => this.#endpointsOf(names)
    return {
      ...options,
      get servers() {
        return locate()
      },
    }
  }

  #endpointsOf(servers: readonly string[]): string[] {
    return servers.map((server) => {
      const { host, port } = this.addressOf(server)
      return `${host}:${port}`
    })
  }

  addressOf(name: string): Address {
    return this.#hosts.addressOf(name)
  }

  foreignAt(endpoint: string): ForeignServer | undefined {
    return this.#hosts.foreignAt(endpoint)
  }

  /** The live process of this server, if any. */
  server(name: string): ServerProcess | undefined {
    return this.servers.findLast((server) => server.isAlive && server.host === name)
  }

  serverAt(endpoint: string): ServerProcess | undefined {
    return this.servers.findLast(
      ({ isAlive, options: { address } }) => isAlive && `${address.host}:${address.port}` === endpoint,
    )
  }

  alive(): ServerProcess[] {
    return this.servers.filter((server) => server.isAlive)
  }

  find(target: Target): ServerProcess | undefined {
    return findTarget(this.alive(), target)
  }

  crash(server: ServerProcess): void {
    server.crash()
  }

  restartDead(order: number, how: StartOptions = {}): string | undefined {
    const alive = new Set(this.alive().map((server) => server.host))
    const dead = [...new Set(this.servers.map((server) => server.host))].filter((name) => !alive.has(name))
    const name = dead[order % Math.max(1, dead.length)]
    // The first server is initially the only in-sync member. If it lost its disk, only an operator could recover the
    // cluster.
    const hasNoSpare = (this.clock.record?.members.length ?? Infinity) < (this.plan.minInSync ?? 0)
    if (name !== undefined) this.startServer(name, hasNoSpare ? { ...how, losesDisk: false } : how)
    return name
  }

  startAgain(host: string): void {
    if (this.server(host) === undefined) this.startServer(host)
  }

  startEmptied(host: string): ReturnType<FaultScene['startEmptied']> {
    if (this.server(host) !== undefined) return undefined
    this.startServer(host, { losesDisk: true, isAlone: true })
    return (commands) => this.talk(host, commands)
  }

  talk(host: string, commands: readonly object[]): void {
    const dialler = new Dialler(this.#parts, `visitor of ${host}`)
    const ignore = (): void => undefined
    const opened = (): void => {
      for (const command of commands) dialler.send(command)
      this.queue.after(3_000, () => dialler.close())
    }
    dialler.dial(this.#endpointsOf([host])[0]!, { opened, line: ignore, closed: ignore, failed: ignore })
  }

  startForeign(
    host: string,
    { era, knockEveryMs }: { readonly era: ForeignEra; readonly knockEveryMs: number | undefined },
  ): () => void {
    const foreign = new ForeignServer(this.#parts, {
      address: this.addressOf(host),
      host,
      era,
      knockEveryMs,
      knocksAt: () => this.alive().map((server) => server.options.address),
    })
    this.#hosts.occupy(host, foreign)
    return () => foreign.end()
  }

  startNewcomer(remote: string, speaks?: number): ServerProcess {
    const name = `n${this.newcomers.size + 1}`
    this.newcomers.add(name)
    const plan = { name, remote, startAtMs: this.elapsedMs, skewMs: 0 }
    return this.addServer(speaks === undefined ? plan : { ...plan, speaks })
  }

  install(host: string, speaks: number): void {
    this.#hosts.install(host, speaks)
  }

  leave(server: ServerProcess): void {
    server.askToLeave()
  }

  drain(server: ServerProcess): () => void {
    const set = (isOn: boolean): void => server.receive({ type: 'drain', request: 0, isOn })
    set(true)
    return () => set(false)
  }

  crashClient(name: string): void {
    this.clients.find((client) => client.options.name === name)?.crash()
  }

  publish(name: string, text: (n: number) => string): void {
    this.clients.find((client) => client.options.name === name)?.publishIfItCan(text)
  }

  publishAtOnce(name: string, count: number): void {
    this.clients.find((client) => client.options.name === name)?.publishAtOnce(count)
  }

  startTwin(name: string, of: string, servers: readonly string[]): void {
    const original = this.clients.find((client) => client.options.name === of && client.isAlive)
    if (original?.session === undefined || this.clients.some(({ options }) => options.name === name)) return
    original.isShared = true
    const options = this.#withServers(servers, {
      name,
      ackLevel: original.options.ackLevel,
      publishEveryMs: original.options.publishEveryMs,
    })
    const twin = new IndependentClient(this.#parts, options, original)
    this.clients.push(twin)
    twin.start()
  }

  stall(host: string): () => void {
    const client = this.clients.find((other) => other.host === host && other.isAlive)
    if (client === undefined) return this.server(host)?.fillLinks() ?? ((): void => undefined)
    const server = client.endpoint === undefined ? undefined : this.serverAt(client.endpoint)
    const drain = client.options.window === undefined ? server?.fillClient(client.host) : undefined
    const read = client.stopReading()
    return () => {
      read()
      drain?.()
    }
  }

  atHeal(end: () => void): void {
    this.#endings.push(end)
  }

  say(text: string): void {
    this.#observers.faultStruck(text)
  }
}
