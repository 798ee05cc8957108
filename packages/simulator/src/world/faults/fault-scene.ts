/** The operations that a fault can perform on the simulated world. */
import type { Network } from '../network/network.js'
import type { EventQueue } from '../event-queue.js'
import type { Observer } from '../observers.js'
import type { ClockProcess } from '../processes/clock-process.js'
import type { ForeignEra } from '../processes/foreign-server.js'
import type { Worker } from '../processes/groups/worker.js'
import type { GreedyVisit } from '../processes/mqtt/greedy-client.js'
import type { MqttClient } from '../processes/mqtt/mqtt-client.js'
import type { RecordShelf } from '../processes/record-shelf.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { Target } from './target.js'

export interface FaultScene {
  readonly mqttClients: readonly MqttClient[]
  readonly workers: readonly Worker[]
  readonly queue: EventQueue
  readonly network: Network
  readonly clock: ClockProcess
  readonly shelf: RecordShelf
  /** The names of the servers that `startNewcomer` has started. */
  readonly newcomers: ReadonlySet<string>
  /** Every run of every server so far. */
  readonly servers: readonly ServerProcess[]
  /** Servers that are not dead (paused ones included). */
  alive(): readonly ServerProcess[]
  /** Whether the plan spares this server, because all members would be lost without it. */
  isSpared(server: ServerProcess): boolean
  find(target: Target): ServerProcess | undefined
  /**
   * Restarts the dead server that `order` selects: with an empty disk if `losesDisk`, and at a new host and port if
   * `moves`.
   */
  restartDead(
    order: number,
    how: { readonly losesDisk: boolean; readonly moves: boolean },
  ): string | undefined
  /** Restarts this host's server with its disk, unless it is already running. */
  startAgain(host: string): void
  /**
   * Restarts a dead server without data or a parent. The returned function sends commands over a new client connection.
   */
  startEmptied(host: string): ((commands: readonly object[]) => void) | undefined
  /** Sends commands to a server over a new client connection, and ignores the answers. */
  talk(host: string, commands: readonly object[]): void
  /**
   * Runs a server with an incompatible protocol version at this dead server's address, until the returned function is
   * called.
   */
  startForeign(
    host: string,
    how: { readonly era: ForeignEra; readonly knockEveryMs: number | undefined },
  ): () => void
  /**
   * Starts a new server that is configured to join `remote`.
   * @param speaks the highest feature level that it supports; the newest by default
   */
  startNewcomer(remote: string, speaks?: number): ServerProcess
  /** Sets the highest feature level that this server supports from its next start on. */
  install(host: string, speaks: number): void
  /** Drains the server until the returned function is called. */
  drain(server: ServerProcess): () => void
  startGreedy(visit: GreedyVisit): void
  crashClient(name: string): void
  /** The client of that name publishes this text, if it can. */
  publish(client: string, text: (n: number) => string): void
  /** Makes the client publish `count` messages in one batch, if it can. */
  publishAtOnce(client: string, count: number): void
  /** Starts a second client that resumes the session of client `of`, if it has one, at these servers. */
  startTwin(name: string, of: string, servers: readonly string[]): void
  /** The client of that name stops reading, or the server's links fill up, until the returned function is called. */
  stall(host: string): () => void
  /** Registers a callback that ends a lasting fault when the fault phase is over. */
  atHeal(end: () => void): void
  /** Adds an observer, for faults that wait for an event. */
  observe(observer: Observer): void
  say(text: string): void
}

export interface PlannedClient {
  readonly name: string
  readonly program?: string
  readonly publishEveryMs: number | undefined
}

/** The publishers that get acknowledgements and may be crashed. The first client is spared, to observe deliveries. */
export function crashablePublishers(context: FaultContext): readonly PlannedClient[] {
  return context.clients
    .slice(1)
    .filter((client) => client.program !== 'plain' && client.publishEveryMs !== undefined)
}

/** The inputs from which a fault schedule is generated. */
export interface FaultContext {
  readonly servers: readonly { readonly name: string }[]
  readonly clients: readonly PlannedClient[]
  /** Faults occur between `fromMs` and `toMs`, counted from the start of the run. */
  readonly fromMs: number
  readonly toMs: number
  /**
   * How long a partition may last. `brief`: too short for a second root to take over. `long`: up to tens of seconds.
   */
  readonly partitions: 'brief' | 'any' | 'long'
  /** Servers with a disk. */
  readonly disks: 'none' | 'some' | 'all'
}

/** Whether another server is alive that is neither shutting down nor about to be refused, and may replace this one. */
export function isAnyLeft(scene: FaultScene, without: ServerProcess): boolean {
  if (scene.isSpared(without)) return false
  return scene
    .alive()
    .some((server) => server !== without && !server.isAskedToLeave && !scene.newcomers.has(server.host))
}
