/**
 * Describes a simulation's servers, clients and faults as plain data, so that it can be printed, replayed and
 * minimised.
 */
import type { AckLevel, Verdict } from '@jwp/protocol'
import type { RecordHome } from '@jwp/protocol/internal'
import type { Limits, Timing } from '@jwp/server/core'
import type { Fault } from '../faults/fault.js'
import type { NetworkShape } from '../network/network.js'
import type { DiskPace } from '../processes/disk.js'
import type { MqttClientPlan } from './mqtt-plan.js'
import type { OccupantPlan } from './occupant-plan.js'
import type { PhonePlan } from './phone-plan.js'
import type { WorkerPlan } from './worker-plan.js'

export interface ServerPlan {
  /** `no-flag`: the server is not told the cluster's mode, and must adopt it. Default: it is told. */
  readonly mode?: 'no-flag'
  readonly name: string
  /** The name of the configured parent, or undefined for a server that founds the tree. */
  readonly remote: string | undefined
  /** Servers that this one remembers from before the run. Default: none. */
  readonly contacts?: readonly string[]
  /** The server's start time, in milliseconds from the start of the run. */
  readonly startAtMs: number
  /** The offset of the server's clock, in whole milliseconds. */
  readonly skewMs: number
  /** Whether the server persists its state across restarts. Default false. */
  readonly disk?: boolean
  /** The server was started by autoscaling, and exits when idle. Default false. */
  readonly isGrown?: boolean
  /** The server is started with `--anonymous deny --access closed`. Such a plan has no clients. Default false. */
  readonly isClosed?: boolean
  /** The highest feature level that the server's initial software supports. Default: the newest. */
  readonly speaks?: number
  /** Overrides the plan's `--history-bytes` for this server, to make it too small for the backlogs. */
  readonly historyBytes?: number
}

export interface ClientPlan {
  readonly name: string
  /**
   * The implementation. `library` uses `@jwp/client`; `independent` (default) is written from
   * docs/reference/client-protocol.md; `plain` uses no protocol extensions; `visitor` only tries logins.
   */
  readonly program?: 'library' | 'independent' | 'plain' | 'visitor'
  /** The username that a library or plain client registers first. If absent, the client is anonymous. */
  readonly username?: string
  /** The names of the servers that the client knows from the start. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  readonly ackLevel: AckLevel
  /** The mean interval between the client's messages, or undefined if it does not publish. */
  readonly publishEveryMs: number | undefined
  /** Library clients: the longest message line that they accept. Default: no limit. */
  readonly mostLineBytes?: number
  /** Library clients: the receive window in messages, used instead of pausing the socket. Default: none. */
  readonly window?: number
  /** Anonymous library and independent clients: their subscriptions, and the topics that they publish to. */
  readonly topics?: TopicsPlan
  /** Plain clients with one server: the liveness checker judges that server by this client's messages. */
  readonly isProbe?: boolean
}

export interface TopicsPlan {
  /** The filters to subscribe to at the first login. */
  readonly subscribe: readonly string[]
  /** The topics to publish to, in turn. The client sends no broadcasts. */
  readonly publishTo: readonly string[]
  /** Whether a library client publishes with the retain flag. Default false. */
  readonly retains?: boolean
  readonly changes: readonly TopicChange[]
}

export interface TopicChange {
  readonly atMs: number
  readonly does: 'subscribe' | 'unsubscribe'
  readonly filter: string
}

/** Servers with `--max-clients` and `--autoscale`, and what happens when they start others. */
export interface GrowthPlan {
  readonly maxClients: number
  readonly maxServers: number
  readonly endWhenIdleMs: number
  /** The minimum and maximum time from a start request to the new server's first message. */
  readonly startTakesMs: readonly [number, number]
  /** Share of starts that fail, after the same time; some of them silently. */
  readonly failing: number
}

export interface VisitPlan {
  /**
   * The implementation. `plain` uses no protocol extensions. `careful` (written from docs/reference/client-protocol.md)
   * and `library` (`@jwp/client`) request log positions and presence, and confirm deliveries.
   */
  readonly program: 'plain' | 'careful' | 'library'
  /** The names of the servers that the client tries, in order. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  /** How long the client stays connected. If absent, until the end of the run. */
  readonly staysMs?: number
  /** How the client ends: with LOGOUT, or by SIGKILL. */
  readonly ends: 'logout' | 'kill'
}

export interface DurablePlan {
  readonly filters: readonly string[]
  /** When the device unsubscribes from one of the filters. */
  readonly ends?: { readonly atMs: number; readonly filter: string }
}

/** A named user that connects and disconnects. Each connected period, or visit, is a new process without state. */
export interface UserPlan {
  readonly name: string
  /** Makes this a device of the user `of`, which has its own plan. */
  readonly device?: { readonly of: string; readonly name: string }
  /** For a device: the durable subscriptions that it creates at its first login. */
  readonly durable?: DurablePlan
  /** The user's connected periods, which may overlap. */
  readonly visits: readonly VisitPlan[]
}

/** Clients of the `room/` topics, and ACL changes for those topics. */
export interface RoomsPlan {
  /** A server-sent events subscriber to all `room/` topics, which first replays the `last` messages. */
  readonly eventSource?: { readonly startAtMs: number; readonly last: number }
  /** The clients also write to each other's inboxes, and try to read them. Default false. */
  readonly letters?: boolean
  /** Inbox messages are requests with properties. Default false. */
  readonly requests?: boolean
  /** The clients retain some messages, and subscribe with replay. Default false. */
  readonly asksForPast?: boolean
  readonly clients: readonly {
    readonly name: string
    readonly startAtMs: number
    readonly publishEveryMs: number
  }[]
  readonly changes: readonly {
    readonly atMs: number
    /** Selects the live server that gets the operator's request. */
    readonly server: number
    readonly who: string
    /** The action that the rule governs. Default: subscribe. */
    readonly may?: 'publish'
    readonly filter: string
    readonly verdict: Verdict
  }[]
}

/** Users whose accounts are changed, by operators at any server and by themselves. */
export interface MembersPlan {
  readonly members: readonly {
    readonly name: string
    readonly servers: readonly string[]
    readonly startAtMs: number
  }[]
  readonly changes: readonly {
    readonly atMs: number
    /** Selects the live server that gets the operator's request. */
    readonly server: number
    readonly username: string
    /** An operator's action, or `renew`, with which the user changes its own password. */
    readonly does: 'ban' | 'unban' | 'kick' | 'delete' | 'passwd' | 'renew' | 'add'
    /** With `passwd` and `add`: the operator declares the password random. */
    readonly isRandom?: boolean
  }[]
}

export interface ClockReplicasPlan {
  /** The servers whose hosts also run a clock and a member of etcd. */
  readonly hosts: readonly string[]
  /** The host of etcd's first leader. Default: any. */
  readonly leader?: string
  /** How long etcd takes to replace a leader that has lost its majority. */
  readonly electionMs: number
}

export interface WorldPlan {
  readonly seed: number
  readonly servers: readonly ServerPlan[]
  /** `--peers` of all servers, which then have no configured parent. Default: none. */
  readonly peers?: readonly string[]
  /** If set, the cluster is strict. Without `recordHome`, it is `--min-in-sync`, and all servers need disks. */
  readonly minInSync?: number
  /** The servers have no flag for their mode, and so `minInSync` is 1. `file`: they are on one machine. */
  readonly recordHome?: RecordHome
  /** With `recordHome`: no operator promotes a server when all members are lost. Default false. */
  readonly isUnattended?: boolean
  /** Crashes and shutdowns spare a member without which all would be lost. Default false. */
  readonly sparesLastMember?: boolean
  /**
   * During the fault phase, the clock server delays some reads and writes of a strict cluster's term and membership,
   * and loses some answers. Default false.
   */
  readonly hasErraticClock?: boolean
  /** Default: a single clock on a host of its own. */
  readonly clockReplicas?: ClockReplicasPlan
  /** The number of clients that increment one counter by compare-and-set. Default 0. */
  readonly counters?: number
  /** The number of clients that read, write and watch expiring retained values. Default 0. */
  readonly leaseClients?: number
  readonly clients: readonly ClientPlan[]
  /** Named users and devices that connect and disconnect. Default: none. */
  readonly users?: readonly UserPlan[]
  /** Clients of topics whose ACLs change. Default: none. */
  readonly rooms?: RoomsPlan
  /** Users whose accounts change. Default: none. */
  readonly members?: MembersPlan
  /** MQTT clients with persistent sessions. Default: none. */
  readonly mqttClients?: readonly MqttClientPlan[]
  /** Members of consumer groups. Default: none. */
  readonly workers?: readonly WorkerPlan[]
  /** An operator opens `$sys/clients` at the start, and keeps querying clients and topics. Default false. */
  readonly isWatched?: boolean
  /** Members of rooms. Default: none. */
  readonly occupants?: readonly OccupantPlan[]
  /** Clients on slow links. Default: none. */
  readonly phones?: readonly PhonePlan[]
  /** Servers use external authentication, and named library clients have tokens. Default false. */
  readonly hasTokens?: boolean
  /** A client pages through the history. Default false. */
  readonly readsHistory?: boolean
  readonly faults: readonly Fault[]
  readonly network: NetworkShape
  readonly maxChildren: number
  /** Overrides of `simulatedTiming`. */
  readonly timing?: Partial<Timing>
  /** Overrides of the default limits. */
  readonly limits?: Partial<Limits>
  /** Servers announce their loads and send clients on to those that have fewer. Default false. */
  readonly balance?: boolean
  /** Autoscaling settings. If absent, servers have no client limit and start no others. */
  readonly growth?: GrowthPlan
  /** The minimum and maximum duration of a disk write, in milliseconds. Default 0.5 to 3. */
  readonly diskPaceMs?: DiskPace
  /**
   * A server handles client lines that arrive together in one turn, as a real process does. Default false: one turn
   * each.
   */
  readonly wholeChunks?: boolean
  /** An operator traces this many messages per second at every server. Default: none. */
  readonly tracedPerSecond?: number
  /** Whether messages between servers go through the codec. */
  readonly codec: boolean
  /** The duration of the fault phase, after which all faults end. */
  readonly harmMs: number
  /** The time limit for convergence after the fault phase. */
  readonly healWithinMs: number
}

/** Whether the plan has users whose presence is checked: intermittently connected users, or named library clients. */
export function hasUsers({ users = [], clients }: WorldPlan): boolean {
  return (
    users.length > 0 ||
    clients.some(({ program, username }) => program === 'library' && username !== undefined)
  )
}
