/** The faults that `jwp chaos` injects, as plain data generated from a seed before the run. */

/**
 * A server selected by name, or by its role at the time of the fault. `heir` is the child that is first in line to
 * replace the root.
 */
export type Target = { readonly server: string } | { readonly role: 'root' | 'heir' }

/** The blocked direction, relative to the target: both, inbound (`deaf`) or outbound (`mute`). */
export type Direction = 'both' | 'deaf' | 'mute'

/** Number of clocks when the clock is replicated. */
export const replicatedClockCount = 3

/** The part of a replicated clock to fault: the current leader, etcd, or a clock by index. */
export type ClockTarget = 'leader' | 'etcd' | number

export type Fault =
  /** SIGKILL, then a restart. With `--data`, the new process reuses the data folder. */
  | { readonly kind: 'kill'; readonly target: Target; readonly backAfterMs: number }
  /** SIGTERM, then a restart once the process has exited gracefully. */
  | { readonly kind: 'restart'; readonly target: Target }
  /** SIGSTOP, followed by SIGCONT after `forMs`. */
  | { readonly kind: 'pause'; readonly target: Target; readonly forMs: number }
  /** Isolates a server from everything, including its clients and the clock. */
  | { readonly kind: 'cut-off'; readonly target: Target; readonly way: Direction; readonly forMs: number }
  /** Blocks traffic between two servers, both of which still reach all others. */
  | {
      readonly kind: 'cut-pair'
      readonly target: Target
      readonly other: string
      readonly way: Direction
      readonly forMs: number
    }
  /** Partitions a server from the child that is first in line to replace the root, and optionally from the clocks. */
  | {
      readonly kind: 'cut-heir'
      readonly target: Target
      readonly andClocks: boolean
      readonly forMs: number
    }
  /** Slows each journal write by `delayMs`. If `delayMs` is undefined, writes hang until the fault ends. */
  | { readonly kind: 'disk'; readonly target: Target; readonly delayMs?: number; readonly forMs: number }
  /** Partitions the servers in `side` from the rest. Clients reach both sides. */
  | { readonly kind: 'cut-apart'; readonly side: readonly string[]; readonly forMs: number }
  /** Blocks traffic between a server and its clients. */
  | { readonly kind: 'cut-clients'; readonly target: Target; readonly forMs: number }
  /** Resets all inbound connections of a server. */
  | { readonly kind: 'hang-up'; readonly target: Target }
  | ClockFault
  /** Sends SIGKILL to all servers and clocks at once, then restarts them. Requires `--data`. */
  | { readonly kind: 'blackout'; readonly backAfterMs: number }

export interface ClockFault {
  readonly kind: 'clock'
  readonly how: 'kill' | 'pause' | 'cut'
  /** The clock to fault, or undefined if there is only one. */
  readonly whom?: ClockTarget
  readonly forMs: number
}

/** The default of `--faults`: faults that are combined at random. */
export const faultFamilies = ['kill', 'pause', 'restart', 'cut', 'clock'] as const
export type FaultFamily = (typeof faultFamilies)[number]

/** Further choices of `--faults`: see drills.ts. */
export const drillFamilies = ['failover', 'disk'] as const
export type DrillFamily = (typeof drillFamilies)[number]

export interface Drill {
  readonly name: string
  /** The longest time without a commit that is acceptable during the drill's last fault. */
  readonly limitMs: number
}

/** Faults that are injected together. The next round starts after the cluster has healed. */
export interface Round {
  /** Earliest start of the round, relative to the run's first message. */
  readonly atMs: number
  readonly strikes: readonly Strike[]
  readonly drill?: Drill
}

export interface Strike {
  /** Delay from the start of the round. */
  readonly afterMs: number
  readonly fault: Fault
}

/** How long the fault itself lasts. */
export function durationOf(fault: Fault): number {
  switch (fault.kind) {
    case 'kill':
    case 'blackout':
      return fault.backAfterMs
    case 'restart':
    case 'hang-up':
      return 0
    default:
      return fault.forMs
  }
}

/** Whether the fault separates running servers, by blocking traffic or pausing a process. */
export const isPartition = ({ kind }: Fault): boolean =>
  kind === 'pause' || kind === 'cut-off' || kind === 'cut-pair' || kind === 'cut-heir' || kind === 'cut-apart'

/** Whether the fault terminates a server process. */
export const endsServers = ({ kind }: Fault): boolean =>
  kind === 'kill' || kind === 'restart' || kind === 'blackout'
