/**
 * The clock and server processes of a chaos run. Each sits behind its own relay and advertises only the relay's
 * address.
 */
import { randomBytes } from 'node:crypto'
import { createWriteStream, mkdirSync, rmSync, writeFileSync, type WriteStream } from 'node:fs'
import { join } from 'node:path'
import { clockOptions } from '@jwp/clock-server/options'
import type { Endpoint } from '@jwp/protocol'
import { argvOf } from '@jwp/protocol/options'
import { dataOptions, remoteOptions, serverOptions } from '@jwp/server/options'
import { freePorts, Relay } from '@jwp/transport'
import type { JwpProcessOptions } from '../../../shared/cluster/jwp-process.js'
import { clockCommandOptions } from '../../../shared/options/clock-command-options.js'
import { addressOptions, logOptions } from '../../../shared/options/server-command-options.js'
import type { StatusTarget } from '@jwp/server/internal'
import { PartitionTable, type Partition, type Party } from './partition-table.js'
import { EtcdProcess } from './etcd-process.js'
import { replicatedClockCount } from '../schedule/fault.js'
import { loopbackAddresses } from './loopback-addresses.js'
import { RelayedProcess } from './relayed-process.js'

export interface FleetOptions {
  readonly names: readonly string[]
  readonly parents: readonly (number | undefined)[]
  /** Folder for the processes' logs and data. */
  readonly folder: string
  /** Every server and the clock keep their state on disk. */
  readonly data: boolean
  /** True is `--strict`, and false `--no-strict`. By default the servers have no flag, and are strict. */
  readonly strict?: boolean | undefined
  /** Whether to preload the module that `delayDisk` needs into the servers. */
  readonly hasDiskFaults?: boolean
  /** Whether servers rebalance their clients. */
  readonly balance: boolean
  /** Servers accept tokens signed with this key, and no registrations. */
  readonly authJwtKey?: string | undefined
  /** Whether to run several clocks over a private etcd. The default is one clock. */
  readonly hasSeveralClocks?: boolean
  /** Returns the one-way latency to add between two parties. The default is none. */
  readonly oneWayMs?: ((one: Party, other: Party) => number) | undefined
  /** Called with each line of a process's JSON log. */
  readonly onLine: (name: string, line: string) => void
  readonly onUnexpectedEnd: (name: string) => void
}

interface Member {
  readonly process: RelayedProcess
  readonly secret: string
  /** The address that the process itself listens on. */
  readonly listens: Endpoint
  /** The address of the process's relay, which servers and clients connect to. */
  readonly advertised: Endpoint
  readonly log: WriteStream
}

const clockNamesOf = ({ hasSeveralClocks = false }: FleetOptions): readonly string[] =>
  hasSeveralClocks ? Array.from({ length: replicatedClockCount }, (_, at) => `clock${at + 1}`) : ['clock']
/** The name that identifies etcd in partitions. */
export const etcdName = 'etcd'
/** Timeout for a clock's status request, because a paused clock never answers. */
const statusLimitMs = 500

export class Fleet {
  readonly names: readonly string[]
  readonly clockNames: readonly string[]
  /** Whether every server has its own address, so that relays can identify the source of a connection. */
  readonly cutsKnowSpeakers: boolean
  readonly #options: FleetOptions
  readonly #members: ReadonlyMap<string, Member>
  readonly #partitionTable: PartitionTable
  /** The etcd process, if the clock is replicated. */
  readonly etcd: EtcdProcess | undefined
  readonly #etcdRelay: Relay | undefined

  static async prepare(options: FleetOptions): Promise<Fleet> {
    const addresses = await loopbackAddresses()
    const all = [...options.names, ...clockNamesOf(options)]
    const ports = await freePorts(all.length * 2)
    mkdirSync(join(options.folder, 'logs'), { recursive: true })
    const partitionTable = new PartitionTable(options.oneWayMs)
    const members = new Map<string, Member>()
    for (const [at, name] of all.entries()) {
      const listens = { hostname: addresses.process(at), port: ports[at]! }
      const relay = await Relay.listen({
        host: addresses.relay(at),
        port: ports[all.length + at]!,
        target: { host: listens.hostname, port: listens.port },
      })
      relay.refuse()
      partitionTable.add(name, relay, addresses.areOwn ? listens.hostname : undefined)
      members.set(name, {
        process: new RelayedProcess(name, relay, options.onUnexpectedEnd),
        secret: randomBytes(16).toString('hex'),
        listens,
        advertised: { hostname: relay.host, port: relay.port },
        log: createWriteStream(join(options.folder, 'logs', `${name}.log`), { flags: 'a' }),
      })
    }
    const etcd = options.hasSeveralClocks === true ? await EtcdProcess.start() : undefined
    const etcdRelay = etcd && (await Relay.listen({ target: { host: '127.0.0.1', port: etcd.port } }))
    if (etcdRelay !== undefined) partitionTable.add(etcdName, etcdRelay, undefined)
    // Apply the configured latencies before any process starts.
    partitionTable.clear()
    return new Fleet(options, members, partitionTable, addresses.areOwn, etcd, etcdRelay)
  }

  private constructor(
    options: FleetOptions,
    members: ReadonlyMap<string, Member>,
    partitionTable: PartitionTable,
    knowsSpeakers: boolean,
    etcd: EtcdProcess | undefined,
    etcdRelay: Relay | undefined,
  ) {
    this.#options = options
    this.names = options.names
    this.clockNames = clockNamesOf(options)
    this.etcd = etcd
    this.#etcdRelay = etcdRelay
    this.#members = members
    this.#partitionTable = partitionTable
    this.cutsKnowSpeakers = knowsSpeakers
  }

  get isStrict(): boolean {
    return this.#options.strict !== false
  }

  /** Whether the guarantees hold even if the root and all its in-sync children are killed. */
  get survivesAllMembers(): boolean {
    return this.isStrict && this.#options.data
  }

  get runningServers(): string[] {
    return this.names.filter((name) => this.process(name).isRunning)
  }

  process(name: string): RelayedProcess {
    return this.#member(name).process
  }

  /** Name of the clock that reports being the leader, or undefined if none does. */
  async leadingClock(): Promise<string | undefined> {
    const answers = await Promise.all(this.clockNames.map((name) => this.#doesLead(name)))
    return this.clockNames.find((_name, at) => answers[at])
  }

  /** The relay address through which clients and servers reach this process. */
  endpoint(name: string): Endpoint {
    return this.#member(name).advertised
  }

  /** The server's direct address and secret, for status requests that bypass partitions. */
  statusTarget(name: string): StatusTarget {
    const { listens, secret } = this.#member(name)
    return { host: listens.hostname, port: listens.port, secret }
  }

  /** Name of the server behind this relay address. */
  nameAt(endpoint: Endpoint | undefined): string | undefined {
    return this.names.find((name) => this.endpoint(name).port === endpoint?.port)
  }

  /**
   * Starts all processes with their initial arguments. The first server becomes root, or recovers its tree from disk.
   * Returns the milliseconds between the first and the last server starting to listen.
   */
  async startAll(): Promise<number> {
    const listeningMs: number[] = []
    const start = async (name: string, at: number): Promise<void> => {
      await this.#startServer(name, this.#options.parents[at])
      listeningMs.push(performance.now())
    }
    await Promise.all([...this.clockNames.map((name) => this.startClock(name)), ...this.names.map(start)])
    return Math.max(...listeningMs) - Math.min(...listeningMs)
  }

  startClock(name: string): Promise<void> {
    const { listens, advertised } = this.#member(name)
    const keeps =
      this.#etcdRelay === undefined
        ? { data: this.#dataFolder(name) }
        : { peers: [`http://${this.#etcdRelay.host}:${this.#etcdRelay.port}`], advertise: advertised }
    return this.process(name).start(
      this.#processOptions(name, [
        'clock',
        ...argvOf(clockOptions, { listenPort: listens.port, bindHost: listens.hostname }),
        ...argvOf(clockCommandOptions, { ...keeps, json: true }),
      ]),
    )
  }

  /** Restarts a server and points it at a running one, as an operator would. */
  startAgain(name: string): Promise<void> {
    const via = this.names.findIndex((other) => other !== name && this.process(other).isRunning)
    return this.#startServer(name, via === -1 ? undefined : via)
  }

  cut(cut: Partition): () => void {
    return this.#partitionTable.cut(cut)
  }

  /** Delays each journal write of this server, until the returned function is called. */
  delayDisk(name: string, delayMs: number): () => void {
    writeFileSync(this.#delayFile(name), String(delayMs))
    return () => rmSync(this.#delayFile(name), { force: true })
  }

  /** Drops every second client connection of this server, so that those clients fail over. */
  scatterClients(name: string): void {
    let seen = 0
    this.process(name).dropConnections((from) => this.#partitionTable.isClient(from) && seen++ % 2 === 0)
  }

  /** Shuts all processes down gracefully. */
  async end(): Promise<void> {
    this.#partitionTable.clear()
    this.etcd?.resume()
    const allProcesses = [...this.names, ...this.clockNames].map((name) => this.process(name))
    for (const each of allProcesses) each.resume()
    await Promise.all(allProcesses.map((each) => each.leave()))
    await this.etcd?.end()
    this.endAtOnce()
  }

  endAtOnce(): void {
    for (const { process, log } of this.#members.values()) {
      process.endAtOnce()
      log.end()
    }
    this.#etcdRelay?.close()
    this.etcd?.endAtOnce()
  }

  #startServer(name: string, parentAt: number | undefined): Promise<void> {
    const { listens, advertised, secret } = this.#member(name)
    const parent = parentAt === undefined ? undefined : this.#member(this.names[parentAt]!)
    const argv = [
      'server',
      ...argvOf(serverOptions, {
        listenPort: listens.port,
        name,
        bindHost: this.cutsKnowSpeakers ? listens.hostname : undefined,
        balance: this.#options.balance,
        strict: this.#options.strict,
        authJwtKey: this.#options.authJwtKey,
        // The anonymous clients run beside those with tokens.
        anonymous: this.#options.authJwtKey === undefined ? undefined : 'allow',
      }),
      ...argvOf(addressOptions, {
        advertise: advertised,
        clocks: this.clockNames.map((clock) => this.endpoint(clock)),
      }),
      ...(parent
        ? argvOf(remoteOptions, { host: parent.advertised.hostname, port: parent.advertised.port })
        : []),
      ...argvOf(dataOptions, { path: this.#options.data ? this.#dataFolder(name) : undefined }),
      ...argvOf(logOptions, { json: true }),
    ]
    return this.process(name).start(
      this.#processOptions(name, argv, {
        JWP_SECRET: secret,
        JWP_PARENT_SECRET: parent?.secret ?? '',
        ...(this.#options.hasDiskFaults === true && {
          NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${import.meta.resolve('#disk-delay')}`,
          CHAOS_DISK_DELAY_FILE: this.#delayFile(name),
        }),
      }),
    )
  }

  async #doesLead(clock: string): Promise<boolean> {
    const { hostname, port } = this.#member(clock).listens
    try {
      const signal = AbortSignal.timeout(statusLimitMs)
      const status: unknown = await (await fetch(`http://${hostname}:${port}/status`, { signal })).json()
      return (status as { isLeader?: boolean }).isLeader === true
    } catch {
      return false
    }
  }

  #processOptions(
    name: string,
    argv: readonly string[],
    environment: Readonly<Record<string, string>> = {},
  ): JwpProcessOptions {
    const { log } = this.#member(name)
    return {
      label: this.names.includes(name) ? `server ${name}` : `the ${name}`,
      argv,
      environment: { ...environment, JWP_RUNTIME_DIR: join(this.#options.folder, 'runtime') },
      onLine: (line) => {
        if (!log.writableEnded) log.write(`${line}\n`)
        this.#options.onLine(name, line)
      },
    }
  }

  #delayFile(name: string): string {
    return join(this.#options.folder, `disk-delay-${name}`)
  }

  #dataFolder(name: string): string {
    return join(this.#options.folder, 'data', name)
  }

  #member(name: string): Member {
    const member = this.#members.get(name)
    if (member === undefined) throw new Error(`no server is named ${name}`)
    return member
  }
}
