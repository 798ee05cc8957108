/** The machines that servers run on: their addresses, disks and installed versions outlive each process. */
import { asServerName, type Address, type ClockAddress } from '@jwp/protocol'
import { defaultLimits, type ServerOptions } from '@jwp/server/core'
import type { ServerPlan, WorldPlan } from './plan/world-plan.js'
import { Disk, type DiskPace } from './processes/disk.js'
import type { ForeignServer } from './processes/foreign-server.js'
import type { Provisioner } from './processes/provisioner.js'
import type { Member, RecordShelf } from './processes/record-shelf.js'
import { ServerProcess } from './processes/server-process.js'
import { simulatedTiming } from './simulated-timing.js'
import type { WorldParts } from './world-parts.js'

const firstPort = 4_000
const usualDiskPaceMs: DiskPace = [0.5, 3]

/** How a server that was dead is started again. */
export interface StartOptions {
  /** Name of a server to join instead of the planned one. */
  readonly remote?: string
  /** The server restarts with an empty disk. */
  readonly losesDisk?: boolean
  /** The server starts without a configured parent or contacts. */
  readonly isAlone?: boolean
  /** The server gets a new host and port. */
  readonly moves?: boolean
}

export class Hosts {
  /** Every run of every server, in the order in which they started. */
  readonly servers: ServerProcess[] = []
  readonly #parts: WorldParts
  readonly #plan: WorldPlan
  readonly #clock: ClockAddress
  readonly #serverPlans = new Map<string, ServerPlan>()
  readonly #runs = new Map<string, number>()
  readonly #disks = new Map<string, Disk>()
  /** Starts servers for autoscaling. Undefined if the plan has none. */
  readonly #provisioner: Provisioner | undefined
  /** For each server name, how often it has restarted at a new address. */
  readonly #moves = new Map<string, number>()
  /** Servers of another version, by the host that each runs or ran on. */
  readonly #foreign = new Map<string, ForeignServer>()

  constructor(
    parts: WorldParts,
    plan: WorldPlan,
    clock: ClockAddress,
    provisioner: Provisioner | undefined,
    private readonly shelf: RecordShelf,
  ) {
    this.#parts = parts
    this.#plan = plan
    this.#clock = clock
    this.#provisioner = provisioner
    for (const server of plan.servers) this.add(server)
  }

  add(plan: ServerPlan): void {
    this.#serverPlans.set(plan.name, plan)
  }

  /** Sets the highest feature level that the server on this host supports from its next start. */
  install(host: string, speaks: number): void {
    this.add({ ...this.#serverPlans.get(host)!, speaks })
  }

  /** Registers an incompatible server as running on this host, until the host's normal server is restarted. */
  occupy(host: string, foreign: ForeignServer): void {
    this.#foreign.set(host, foreign)
  }

  /** The incompatible server that last listened at this endpoint, if any. */
  foreignAt(endpoint: string): ForeignServer | undefined {
    return [...this.#foreign.values()].find((foreign) => foreign.endpoint === endpoint)
  }

  addressOf(name: string): Address {
    const slot = [...this.#serverPlans.keys()].indexOf(name)
    const moves = this.#moves.get(name) ?? 0
    return {
      name: asServerName(name),
      host: moves === 0 ? name : `${name}-${moves}`,
      port: firstPort + slot + 100 * moves,
      secret: `secret of ${this.#plan.minInSync === undefined || this.#plan.recordHome === 'file' ? name : 'all'}`,
    }
  }

  start(name: string, { remote, losesDisk, isAlone, moves }: StartOptions = {}): ServerProcess {
    const plan = this.#serverPlans.get(name)
    if (plan === undefined) throw new Error(`no server is called ${name}`)
    const run = (this.#runs.get(name) ?? 0) + 1
    this.#runs.set(name, run)
    // The address can have only one listener.
    this.#foreign.get(name)?.end()
    const joins = remote ?? plan.remote
    const before = this.servers.findLast((server) => server.host === name)
    if (losesDisk === true) this.#disks.delete(name)
    // The first server never moves, since clients fall back to its address.
    if (moves === true && name !== this.#plan.servers[0]?.name)
      this.#moves.set(name, (this.#moves.get(name) ?? 0) + 1)
    const disk = plan.disk === true ? this.diskOf(name) : undefined
    const isContinued = disk !== undefined && before?.options.disk === disk && !disk.isFull
    // If the server that is to found a strict cluster restarts before the first term, do not configure a parent for it.
    // Otherwise every server would wait to join another.
    const mustFound = before?.core.status().strict?.term === 0
    const server = new ServerProcess(this.#parts, {
      address: this.addressOf(name),
      run,
      // In some runs the founder restarts with its original command line and founds a second tree, which merges through
      // its contacts. In the others it is configured to join a server that it knew.
      remote:
        isAlone === true || this.#plan.peers !== undefined
          ? undefined
          : joins !== undefined
            ? this.addressOf(joins)
            : this.#plan.seed % 4 === 0 || mustFound
              ? undefined
              : before?.contacts[0],
      contacts:
        isAlone === true
          ? []
          : (before?.contacts ?? plan.contacts?.map((contact) => this.addressOf(contact)) ?? []),
      clock: this.#clock,
      seed: Math.imul(this.#plan.seed, 31) + this.servers.length,
      timing: { ...simulatedTiming, ...this.#plan.timing },
      balance: this.#plan.balance === true,
      // Offline users' backlogs extend retention only if the plan sets `backlogMs`.
      limits: {
        ...defaultLimits,
        backlogMs: 0,
        maxChildren: this.#plan.maxChildren,
        ...this.#plan.limits,
        ...(plan.isClosed === true && { anonymous: 'deny', access: 'closed' }),
        ...(plan.historyBytes !== undefined && { historyBytes: plan.historyBytes }),
      },
      skewMs: plan.skewMs,
      ...this.#foundingOptions(),
      disk,
      codec: this.#plan.codec,
      wholeChunks: this.#plan.wholeChunks === true,
      newestLevel: plan.speaks,
      strict: this.#strictOptions(plan, `key of ${name} ${run}`),
      shelf: this.shelf,
      outsideAccounts: this.#plan.hasTokens,
      ...(this.#provisioner === undefined ? {} : this.#provisioner.optionsFor(plan)),
    })
    if (isContinued) before.continuedBy = server
    this.servers.push(server)
    server.start()
    const { tracedPerSecond: perSecond } = this.#plan
    if (perSecond !== undefined)
      server.receive({
        type: 'trace',
        trace: 1,
        wish: { filter: undefined, perSecond, withActivities: true },
      })
    return server
  }

  #strictOptions({ mode }: ServerPlan, freshKey: string): ServerOptions['strict'] {
    const { minInSync, recordHome: home } = this.#plan
    if (mode === 'no-flag') return { minInSync: minInSync ?? 2, freshKey, home: home ?? 'clock' }
    return minInSync === undefined ? undefined : { minInSync, freshKey, ...(home && { home }) }
  }

  /** A member is named after the first process that used its disk. */
  memberOf(id: Member['id']): Member {
    const first = this.servers.find((server) => server.id === id)!
    const { disk } = first.options
    const isAlive =
      disk === undefined
        ? first.isAlive
        : this.servers.some((each) => each.isAlive && each.options.disk === disk)
    const hasDisk = disk !== undefined
    return { id, isAlive, hasDisk, isLost: !isAlive && (!hasDisk || this.#disks.get(first.host) !== disk) }
  }

  /** The options that decide which server founds the cluster. `ServerProcess` passes them to its core. */
  #foundingOptions(): Pick<ServerOptions, 'peers' | 'startedAtMs'> {
    return {
      peers: this.#plan.peers?.map((name) => this.addressOf(name)),
      // Only the order of start times matters, so the index stands in for the time.
      startedAtMs: (id) => this.servers.findIndex((server) => server.id === id),
    }
  }

  diskOf(name: string): Disk {
    let disk = this.#disks.get(name)
    if (disk === undefined) {
      disk = new Disk(this.#parts.queue, this.#parts.random, this.#plan.diskPaceMs ?? usualDiskPaceMs)
      this.#disks.set(name, disk)
    }
    return disk
  }
}
