/** A whole run as plain data: it can be printed, replayed, and made smaller. */
import type { AckLevel, Verdict } from '@jwp/protocol'
import type { Limits, Timing } from '@jwp/server/core'
import type { Fault } from '../faults/fault.js'
import type { NetworkShape } from '../network/network.js'
import type { DiskPace } from '../processes/disk.js'
import type { MqttClientPlan } from './mqtt-plan.js'
import type { OccupantPlan } from './occupant-plan.js'
import type { WorkerPlan } from './worker-plan.js'

export interface ServerPlan {
  readonly name: string
  /** Name of the server that it is told to join; undefined: founds the tree. */
  readonly remote: string | undefined
  /** Servers that it remembers from before this world began. Default none. */
  readonly contacts?: readonly string[]
  /** When it is started, in milliseconds since the beginning. */
  readonly startAtMs: number
  /** How far its clock is off, in whole milliseconds. */
  readonly skewMs: number
  /** Keeps its state on a disk that outlives it. Default false. */
  readonly disk?: boolean
  /** It was started by another server, and ends when it is not needed. Default false. */
  readonly isGrown?: boolean
  /** The newest level that its software speaks at first. Default: the newest that there is. */
  readonly speaks?: number
  /** Its own `--history-bytes`, which is too small for the backlogs. Default: the plan's. */
  readonly historyBytes?: number
}

export interface ClientPlan {
  readonly name: string
  /**
   * Uses `@jwp/client`, was written from docs/reference/client-protocol.md without its code (default), knows no
   * features at all, or only logs in, everywhere.
   */
  readonly program?: 'library' | 'independent' | 'plain' | 'visitor'
  /** Library and plain clients: the name that it registers first. Absent: anonymous. */
  readonly username?: string
  /** Names of the servers that it knows from the start. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  readonly ackLevel: AckLevel
  /** Mean time between two messages; undefined: only listens. */
  readonly publishEveryMs: number | undefined
  /** Library clients: longer lines of activities they cannot take. Default: they take all. */
  readonly mostLineBytes?: number
  /** Library clients: they do not stop their sockets, and so many broadcasts may be on their way. Default: any number. */
  readonly window?: number
  /** Anonymous clients of the library, or written without it: what they choose, and where they publish. */
  readonly topics?: TopicsPlan
  /** Plain clients with one server: the liveness checker judges that server by this client's messages. */
  readonly isProbe?: boolean
}

export interface TopicsPlan {
  /** From its first login on. */
  readonly subscribe: readonly string[]
  /** One after the other. It has no message for everybody. */
  readonly publishTo: readonly string[]
  /** Library clients: its messages are retained. Default false. */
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
  /** From the request to the first message of the new server, in milliseconds, from and to. */
  readonly startTakesMs: readonly [number, number]
  /** Share of starts that fail, after the same time; some of them silently. */
  readonly failing: number
}

export interface VisitPlan {
  /**
   * Speaks the old protocol, or asks for log positions and presence and confirms what it has received: written from
   * docs/reference/client-protocol.md, or with `@jwp/client`.
   */
  readonly program: 'plain' | 'careful' | 'library'
  /** Names of the servers that it tries, in this order. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  /** Undefined: stays. */
  readonly staysMs?: number
  /** LOGOUT, or SIGKILL. */
  readonly ends: 'logout' | 'kill'
}

export interface DurablePlan {
  readonly filters: readonly string[]
  /** It is done with one of them at some time. */
  readonly ends?: { readonly atMs: number; readonly filter: string }
}

/** A named user who comes and goes; each time as a process that knows nothing of the last one. */
export interface UserPlan {
  readonly name: string
  /** It is this device of that user, who comes and goes by a plan of its own. */
  readonly device?: { readonly of: string; readonly name: string }
  /** Of a device: what it subscribes to for good, at its first visit. */
  readonly durable?: DurablePlan
  /** May overlap: two connections of one name at once. */
  readonly visits: readonly VisitPlan[]
}

/** Clients that read topics, and changes of who may. */
export interface RoomsPlan {
  /** A subscriber to all rooms over server-sent events, with so many messages of history. */
  readonly eventSource?: { readonly startAtMs: number; readonly last: number }
  /** They also write to one another's inboxes, and try to read those of others. Default: no. */
  readonly letters?: boolean
  /** Their messages to inboxes are requests with properties. Default: no. */
  readonly requests?: boolean
  /** Some of what they say is retained, and they ask for what was said before. Default: no. */
  readonly asksForPast?: boolean
  readonly clients: readonly {
    readonly name: string
    readonly startAtMs: number
    readonly publishEveryMs: number
  }[]
  readonly changes: readonly {
    readonly atMs: number
    /** Which of the living servers is told. */
    readonly server: number
    readonly who: string
    /** Default: subscribe. */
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
    /** Which of the living servers is told. */
    readonly server: number
    readonly username: string
    /** `renew`: its user changes the secret. */
    readonly does: 'ban' | 'unban' | 'kick' | 'delete' | 'passwd' | 'renew'
  }[]
}

export interface WorldPlan {
  readonly seed: number
  readonly servers: readonly ServerPlan[]
  /** `--peers` of all servers, which then have no configured parent. Default: none. */
  readonly peers?: readonly string[]
  /** All servers run in strict mode, and so need disks. Default: the default mode. */
  readonly minInSync?: number
  /** Until the harm ends, the clock delays some requests for the record and loses some answers. Default false. */
  readonly hasErraticClock?: boolean
  /** So many clients increment one counter by compare-and-set. Default: none. */
  readonly counters?: number
  /** So many clients read, write and watch retained values that expire. Default: none. */
  readonly leaseClients?: number
  readonly clients: readonly ClientPlan[]
  /** Default: none. */
  readonly users?: readonly UserPlan[]
  /** Default: none. */
  readonly rooms?: RoomsPlan
  /** Default: none. */
  readonly members?: MembersPlan
  /** Default: none. */
  readonly mqttClients?: readonly MqttClientPlan[]
  /** Members of consumer groups. Default: none. */
  readonly workers?: readonly WorkerPlan[]
  /** An operator opens `$sys/clients` at the start, and keeps querying clients and topics. Default false. */
  readonly isWatched?: boolean
  /** Members of rooms. Default: none. */
  readonly occupants?: readonly OccupantPlan[]
  /** Servers use external authentication, and named library clients have tokens. Default false. */
  readonly hasTokens?: boolean
  /** A client pages through the history. Default false. */
  readonly readsHistory?: boolean
  readonly faults: readonly Fault[]
  readonly network: NetworkShape
  readonly maxChildren: number
  /** Timers that differ from the simulated ones in this world. */
  readonly timing?: Partial<Timing>
  /** Limits that differ from the usual ones in this world. */
  readonly limits?: Partial<Limits>
  /** Servers announce their loads and send clients on to those that have fewer. Default false. */
  readonly balance?: boolean
  /** Absent: any number of clients anywhere, and no server starts others. */
  readonly growth?: GrowthPlan
  /** How long one write of a disk takes, in milliseconds, from and to. Default 0.5 to 3. */
  readonly diskPaceMs?: DiskPace
  /** Lines that come together are one turn of a server, as in a real process. Default false: each is a turn of its own. */
  readonly wholeChunks?: boolean
  /** An operator follows so many messages a second at all servers. Default: none. */
  readonly tracedPerSecond?: number
  /** Whether messages between servers go through the codec. */
  readonly codec: boolean
  /** How long faults may strike; then the world heals. */
  readonly harmMs: number
  /** Within this long after the harm everything must be whole. */
  readonly healWithinMs: number
}
