/**
 * Checks that `everywhere` acknowledgements arrive in bounded time. Once all live servers have applied a message and
 * the tree is stable, the reports need one heartbeat per level up and one per level down, even if the request for them
 * was lost with a link.
 */
import type { Inspection } from '@jwp/server/core'
import { delayedByFault, isDisturbed } from '../faults/disturbances.js'
import { simulatedTiming } from '../simulated-timing.js'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { entryKey } from './log-shadow.js'

interface Step {
  readonly atMs: number
  /** All living servers have applied the log up to here. */
  readonly index: number
}

/** Allowance for the last hop to the client, and for processing time. */
const slackMs = 300

const guarantee = 'an "everywhere" acknowledgement comes soon after all servers have the message'

export class EverywhereLatency extends Checker implements Observer {
  readonly #applied = new Map<ServerProcess, number>()
  readonly #acknowledged = new Map<ClientProcess, number>()
  /** The progress of the lowest applied index, ascending in time and index. */
  #steps: Step[] = []
  /**
   * The time of the last event that may delay acknowledgements, such as a fault, a login, or a server starting or
   * stopping.
   */
  #troubleMs = 0
  #isOver = false
  /** The number of acknowledgements that were checked. */
  judged = 0
  /** The longest wait for an acknowledgement, as a fraction of its limit. */
  most = 0

  harmIsOver(): void {
    this.#isOver = true
    this.#disturbed()
  }

  serverStarted(server: ServerProcess): void {
    this.#applied.set(server, 0)
    this.#disturbed()
  }

  serverEnded(server: ServerProcess): void {
    this.#applied.delete(server)
    this.#disturbed()
  }

  serverReports(): void {
    this.#disturbed()
  }

  faultStruck(): void {
    this.#disturbed()
  }

  clientLoggedIn(): void {
    this.#disturbed()
  }

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    const { applied } = inspection
    const before = this.#applied.get(server)
    if (before === undefined || applied === before) return
    this.#applied.set(server, applied)
    if (applied < before) return this.#disturbed()
    this.#step()
  }

  clientAcknowledged(client: ClientProcess, n: number): void {
    const { ackLevel } = client.options
    const told = this.#acknowledged.get(client) ?? 0
    this.#acknowledged.set(client, Math.max(told, n))
    if (ackLevel !== 'everywhere' || n <= told || client.publisher === undefined) return
    const server = client.endpoint === undefined ? undefined : this.world.serverAt(client.endpoint)
    if (server === undefined) return
    // In a cumulative acknowledgement, the first message has waited longest.
    const index = this.run.shadow.of(server).indexByKey.get(entryKey(client.publisher, told + 1))
    const step = this.#steps.find((other) => index !== undefined && other.index >= index)
    if (step === undefined) return
    const { elapsedMs, queue, plan } = this.world
    const lasting = this.#isOver ? [] : plan.faults.filter((fault) => 'forMs' in fault || 'downMs' in fault)
    const excuse = isDisturbed(lasting, step.atMs, elapsedMs) ? delayedByFault : undefined
    if (!this.run.coverage.of(guarantee, 'acknowledgements').checksUnless(excuse)) return
    this.judged++
    // A slowed link delays later frames until its last slow frame has arrived, which may be after the faults end.
    const waitedMs = Math.min(
      elapsedMs - Math.max(step.atMs, this.#troubleMs),
      queue.nowMs - this.#slowedUntilMs(client, server),
    )
    const limitMs = this.#limitMs()
    this.most = Math.max(this.most, waitedMs / limitMs)
    if (waitedMs > limitMs)
      this.accuse(
        'everywhere is acknowledged in time',
        `${client.options.name} heard of its ${told + 1} ${Math.round(waitedMs)} ms after all had applied it, not in ${Math.round(limitMs)}`,
      )
  }

  /** Only the links of the tree and the client's own connection carry what the acknowledgement waits for. */
  #slowedUntilMs(client: ClientProcess, server: ServerProcess): number {
    const world = this.world
    const ofTree = world.alive().map(({ host, core }) => {
      const { parent } = core.status()
      return parent === undefined ? 0 : world.network.slowedUntilMs(host, parent.name)
    })
    return Math.max(world.network.slowedUntilMs(client.options.name, server.host), ...ofTree)
  }

  #disturbed(): void {
    this.#troubleMs = this.world.elapsedMs
    this.#steps = []
    this.#step()
  }

  #step(): void {
    const index = Math.min(...this.#applied.values())
    if (index > (this.#steps.at(-1)?.index ?? 0)) this.#steps.push({ atMs: this.world.elapsedMs, index })
  }

  #limitMs(): number {
    const { plan } = this.world
    const alive = this.world.alive()
    const levels = 1 + Math.max(0, ...alive.map((server) => server.core.inspect().depth))
    const { heartbeatEveryMs, reportEveryMs } = simulatedTiming
    const frameMs = plan.network.latencyMs[1] * (1 + plan.network.jitter)
    return 2 * levels * (heartbeatEveryMs + reportEveryMs + 2 * frameMs) + slackMs
  }
}
