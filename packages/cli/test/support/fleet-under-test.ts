/** A fleet of real processes behind relays, with a client at each server, for one test. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { ServerEvents } from '#dist/actions/chaos/fleet/server-events.js'
import { FleetWatch } from '#dist/actions/chaos/fleet/fleet-watch.js'
import { Fleet, type FleetOptions } from '#dist/actions/chaos/fleet/fleet.js'
import { BroadcastClient } from '#dist/shared/workload/broadcast-client.js'
import { auditDeliveries, type AuditResult } from '#dist/shared/workload/delivery-audit.js'
import type { ServerStatus } from '@jwp/protocol'
import { eventually, waitUntil } from '@jwp/transport'
import { runJwp, type Ended } from './run-jwp.js'

const defaultLimitMs = 30_000

export class FleetUnderTest {
  readonly serverEvents = new ServerEvents()
  readonly broadcastClients: BroadcastClient[] = []
  readonly #fleet: Fleet
  readonly #watch: FleetWatch

  /** Starts a clock and six servers: b and c are children of a, d of b, and e and f of d. */
  static startSix(t: ExecutionContext, options: { data?: boolean } = {}): Promise<FleetUnderTest> {
    return FleetUnderTest.start(t, { names: [...'abcdef'], parents: [undefined, 0, 0, 1, 3, 3], ...options })
  }

  /**
   * Starts the root a with children b and c by default. A test may change `options.strict` before it restarts servers.
   */
  static async start(t: ExecutionContext, options: Partial<FleetOptions>): Promise<FleetUnderTest> {
    const folder = mkdtempSync(join(tmpdir(), 'jwp-fleet-'))
    const eventCollectors: ServerEvents[] = []
    const fleet = await Fleet.prepare({
      names: [...'abc'],
      parents: [undefined, 0, 0],
      folder,
      data: false,
      balance: false,
      ...options,
      get strict() {
        return options.strict === true
      },
      onLine: (name, line) => eventCollectors[0]?.read(name, line, false),
      onUnexpectedEnd: (name) => t.log(`${name} has ended`),
    })
    const under = new FleetUnderTest(fleet, folder)
    eventCollectors.push(under.serverEvents)
    t.teardown(async () => {
      for (const member of under.broadcastClients) member.leave()
      under.#watch.close()
      const processes = [...fleet.names, ...fleet.clockNames].map((name) => fleet.process(name))
      await Promise.all(processes.map((each) => each.kill()))
      fleet.endAtOnce()
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
    })
    await fleet.startAll()
    await under.untilWhole()
    return under
  }

  private constructor(
    fleet: Fleet,
    readonly folder: string,
  ) {
    this.#fleet = fleet
    this.#watch = new FleetWatch(fleet)
  }

  get fleet(): Fleet {
    return this.#fleet
  }

  /** Connects a steadily publishing client to each of these servers. */
  async startClients(...names: string[]): Promise<void> {
    for (const name of names)
      this.broadcastClients.push(
        await BroadcastClient.join(
          `${this.broadcastClients.length} at ${name}`,
          this.#fleet.endpoint(name),
          20,
        ),
      )
    for (const { publisher } of this.broadcastClients) publisher.start(0)
    await this.untilReceived(5)
  }

  /** Waits until each client has received this many more messages. */
  async untilReceived(more: number): Promise<void> {
    const goals = this.broadcastClients.map((member) => member.receivedCount + more)
    await eventually(`${more} more messages`, () =>
      this.broadcastClients.every((member, at) => member.receivedCount >= goals[at]!),
    )
  }

  async untilWhole(): Promise<void> {
    await eventually('all servers are one tree', () => this.#watch.isWhole())
  }

  /** Waits until the servers form one tree that commits, and returns its root's name. */
  async untilHealed(): Promise<string> {
    await eventually('all servers are one tree that commits', () => this.#watch.isHealed())
    return (await this.rootsOf('a'))[0]!
  }

  /** A server's status, or undefined if it does not answer. */
  async statusOf(name: string): Promise<ServerStatus | undefined> {
    return (await this.#watch.look()).servers.find((each) => each.name === name)
  }

  /** Runs an operator's command on the machine of the fleet. */
  jwp(...argv: string[]): Promise<Ended> {
    return runJwp(argv, { environment: { JWP_RUNTIME_DIR: join(this.folder, 'runtime') } })
  }

  /** The name of each server's root, which may be itself. Undefined for an orphan or a server that does not answer. */
  async rootsOf(...names: string[]): Promise<(string | undefined)[]> {
    const { servers } = await this.#watch.look()
    return names.map((name) => {
      const status = servers.find((each) => each.name === name)
      if (status?.role === 'root') return name
      // Ignore an orphan's ancestry, which is stale.
      return status?.role === 'child' ? status.ancestry.at(-1)?.address.name : undefined
    })
  }

  /** The parent's name, `root` or `orphan`; `silent` if it does not answer. */
  async parentOf(name: string): Promise<string> {
    const view = await this.#watch.look()
    const status = view.servers.find((each) => each.name === name)
    if (status === undefined) return 'silent'
    return status.role === 'child' ? status.ancestry[0]!.address.name : status.role
  }

  async untilParent(name: string, parent: string): Promise<void> {
    await eventually(`${name} is below ${parent}`, async () => (await this.parentOf(name)) === parent)
  }

  /** Stops publishing, waits for outstanding deliveries until a timeout, and audits them. */
  async judge(): Promise<AuditResult> {
    for (const { publisher } of this.broadcastClients) publisher.stop()
    const sent = this.broadcastClients.reduce((sum, { publisher }) => sum + publisher.notes().sent, 0)
    await waitUntil(
      () =>
        this.broadcastClients.every(
          (member) => member.publisher.unacknowledged === 0 && member.receivedCount >= sent,
        ),
      { everyMs: 20, limitMs: defaultLimitMs },
    )
    return auditDeliveries(
      this.broadcastClients.map(({ publisher }) => publisher.notes()),
      this.broadcastClients.map((member) => member.notes()),
    )
  }
}
