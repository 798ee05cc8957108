/** What a system has to offer so that it can be measured beside the others. */
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import type { PeerProcesses, Shape } from './peer-processes.js'

export type Role = 'reader' | 'publisher' | 'both'

/** An activity is somewhere in these bytes, which are good until the call returns. */
export type Take = (bytes: Buffer, offset: number, length: number) => void

export interface Connection {
  /** @param topic only of one that came through `connectToTopics` */
  publish(payload: Buffer, topic?: string): void
  onMessage(take: Take): void
  close(): void
  /** Published, and not acknowledged yet. */
  readonly unacknowledged?: number
}

export interface Measured {
  readonly name: string
  /** What was set up, in a few words. */
  readonly note: string
  /** Why it cannot be measured here; undefined: it can. */
  whyMissing(): string | undefined
}

export interface System extends Measured {
  /** Messages in flight, where the usual number does not fit. */
  readonly window?: number
  /** @param cpuProfiles folder to which each server writes a profile when it ends, if it can */
  start(servers: number, shape: Shape, cpuProfiles?: string): Promise<PeerProcesses>
  /** The cheapest client. Resolves once it is let in. */
  connect(processes: PeerProcesses, server: number, client: string, role: Role): Promise<Connection>
  /**
   * The cheapest client that reads what these filters match, and publishes to topics.
   * @param filters in the system's words: levels with its separator, its wildcard for one level
   */
  readonly topics?: {
    readonly separator: string
    readonly wildcard: string
    connect(processes: PeerProcesses, server: number, filters: readonly string[]): Promise<Connection>
  }
  readonly queue?: WorkQueue
  /** The server that orders messages (default: the first). */
  leader?(processes: PeerProcesses): Promise<number>
  /** Of servers that are joined by a broker: kill -9 of the one that this server uses. The server itself stays. */
  killBroker?(processes: PeerProcesses, server: number): void
  /** The product's own client, which goes to another server by itself when one dies; undefined: there is nowhere to go. */
  readonly own?: {
    whyMissing(): string | undefined
    connect(processes: PeerProcesses, server: number, client: string): Promise<Connection>
  }
}

/** Jobs that go to one worker each, and are acknowledged one by one. Its clients end with the servers. */
export interface WorkQueue {
  /** @param inFlight how many jobs all workers may hold together */
  create?(processes: PeerProcesses, inFlight: number): Promise<void>
  /** @returns a function that publishes a job */
  produce(processes: PeerProcesses, server: number): Promise<(payload: Buffer) => void>
  /** Starts a worker that acknowledges each job after `take`. */
  work(processes: PeerProcesses, server: number, concurrency: number, take: Take): Promise<void>
}

/** An MQTT broker at which each user may use only `dev/NAME/#`. */
export interface FleetSystem extends Measured {
  /** @param servers ignored by a broker that has only one */
  start(servers: number, cpuProfiles?: string): Promise<PeerProcesses>
  passwordOf(name: string): string
}

/** An MQTT broker that lets anonymous clients use all topics. */
export interface OpenBroker extends Measured {
  /** @param servers ignored by a broker that has only one */
  start(servers: number, cpuProfiles?: string): Promise<PeerProcesses>
}

export interface ClockConnection {
  /** `onGrant` is called once for each request, in their order. */
  request(): void
  close(): void
}

export interface ClockSystem extends Measured {
  start(): Promise<PeerProcesses>
  connect(processes: PeerProcesses, onGrant: (value: number) => void): Promise<ClockConnection>
}

/** As `whyMissing` says it of a program. */
export function whyNotOnPath(program: string): string | undefined {
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    try {
      accessSync(join(folder, program), constants.X_OK)
      return undefined
    } catch {
      // Perhaps in the next one.
    }
  }
  return `${program} is not on PATH`
}
