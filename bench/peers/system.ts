/** The interfaces that a broker or clock must implement to be compared in the benchmarks. */
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import type { PeerProcesses, Shape } from './peer-processes.js'

export type Role = 'reader' | 'publisher' | 'both'

/** Receives a delivery that contains a payload. The bytes are valid only during the call. */
export type Take = (bytes: Buffer, offset: number, length: number) => void

export interface Connection {
  /** @param topic only for connections from `System.topics.connect` */
  publish(payload: Buffer, topic?: string): void
  onMessage(take: Take): void
  close(): void
  /** Number of published messages that are not yet acknowledged. */
  readonly unacknowledged?: number
}

export interface Measured {
  readonly name: string
  /** A short description of the configuration. */
  readonly note: string
  /** Returns why the system cannot be measured on this machine, or undefined if it can. */
  whyMissing(): string | undefined
}

export interface System extends Measured {
  /** Overrides the workload's number of messages in flight. */
  readonly window?: number
  /** @param cpuProfiles folder to which each server writes a profile when it ends, if it can */
  start(servers: number, shape: Shape, cpuProfiles?: string): Promise<PeerProcesses>
  /** Connects a minimal client, and resolves after its handshake. */
  connect(processes: PeerProcesses, server: number, client: string, role: Role): Promise<Connection>
  /**
   * Topic support. `connect` opens a minimal client whose filters use the system's own separator and single-level
   * wildcard.
   */
  readonly topics?: {
    readonly separator: string
    readonly wildcard: string
    connect(processes: PeerProcesses, server: number, filters: readonly string[]): Promise<Connection>
  }
  readonly queue?: WorkQueue
  /** The server that orders messages (default: the first). */
  leader?(processes: PeerProcesses): Promise<number>
  /** For servers linked through a broker: kills the broker that this server uses, but not the server. */
  killBroker?(processes: PeerProcesses, server: number): void
  /** The system's own client library, with automatic failover. Undefined if the system has no failover. */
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

/** Implements `whyMissing` for a system that needs this program. */
export function whyNotOnPath(program: string): string | undefined {
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    try {
      accessSync(join(folder, program), constants.X_OK)
      return undefined
    } catch {
      // Try the next folder on the PATH.
    }
  }
  return `${program} is not on PATH`
}
