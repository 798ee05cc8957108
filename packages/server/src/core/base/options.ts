/** The startup options that the replication and broker layers read. */
import type { Address, ClockAddresses, ServerId, ServerStatus } from '@jwp/protocol'
import type { RecordHome } from '@jwp/protocol/internal'
import type { CoreSection } from '@jwp/protocol/options'
import type { ServerOptionValues } from '../flags/server-options.js'

export interface CoreOptions {
  /** This server's name and advertised address. */
  readonly self: Address
  /** Unique to each start of this server. */
  readonly incarnation: string
  /** The server to join (`-rh`, `-rp`, `-s`). Undefined, without `peers`: become root at once. */
  readonly remote: Address | undefined
  /** The same list on all servers, which may include this one (`--peers`). It decides who may found a cluster. */
  readonly peers?: readonly Address[] | undefined
  /** When the server process with this id started, in Unix milliseconds. Absent or undefined: unknown. */
  readonly startedAtMs?: ((id: ServerId) => number | undefined) | undefined
  /** The options that must match on all servers, to compare with neighbours. */
  readonly settings?: ServerStatus['settings']
  /**
   * Addresses of other servers, saved before the last restart, newest first. With `disk` they belong to the same
   * cluster; without it, they are polled only when `remote` is gone.
   */
  readonly contacts: readonly Address[]
  /** Storage on disk, or undefined to persist nothing. */
  readonly disk?: object | undefined
  /** The clock addresses to use as root. A child learns them from its root. */
  readonly clock: ClockAddresses
  /** Seeds jitter, so that a simulated run can be replayed. */
  readonly seed: number
  /**
   * Redirects clients to less loaded servers at login, and when servers join or leave (default: true). If false, this
   * server moves no clients, but still announces its load and may receive clients from others.
   */
  readonly balance?: boolean | undefined
  /**
   * External authentication: users not registered in the log are checked externally, and registration is disabled. Must
   * be the same on all servers. Default: built-in accounts.
   */
  readonly outsideAccounts?: boolean | undefined
  /** This server listens on more than loopback, or has a proxy. Default: false. */
  readonly reachesNetwork?: boolean | undefined
  readonly timing: Timing
  readonly limits: Limits
  /** Client limit and autoscaling. Default: unlimited. */
  readonly growth?: GrowthOptions | undefined
  /** Undefined in the available mode. A server without a flag may change it once, to its cluster's (`ClusterMode`). */
  readonly strict?: StrictOptions | undefined
  /** Caps the supported feature level (`levels.ts`), for simulated upgrades. */
  readonly newestLevel?: number | undefined
}

export interface StrictOptions {
  /** Random. It becomes the key of a cluster that this server founds. */
  readonly freshKey: string
  /** Where such a cluster keeps its record. Undefined with `--strict`, which needs `disk`. */
  readonly home?: RecordHome | undefined
  /** The fewest members of a cluster that runs with `--strict`. In any other, one suffices. */
  readonly minInSync: number
  /** The disk does not flush its writes, so this server cannot join a cluster that runs with `--strict`. */
  readonly isUnsynced?: boolean | undefined
}

export interface GrowthOptions {
  /**
   * Maximum clients logged in here (`--max-clients`); further ones are redirected. Undefined: unlimited. Raise: fewer,
   * busier servers. Lower: more servers, each with a copy of the log.
   */
  readonly maxClients?: number | undefined
  /**
   * When all servers are full, start another (`--autoscale`) while the cluster has fewer than this (`--autoscale-max`).
   * Undefined: no autoscaling. Raise: more capacity. Lower: less cost.
   */
  readonly maxServers?: number | undefined
  /**
   * An autoscaled server shuts down gracefully after being idle for this long (`--end-when-idle`). Undefined: never.
   * Raise: less churn. Lower: idle servers cost less.
   */
  readonly endWhenIdleMs?: number | undefined
}

/** The user-configurable timings are in `server-options.ts`; these are internal. */
export interface Timing extends Omit<CoreSection<ServerOptionValues, 'timing'>, 'diskTimeoutMs'> {
  /** The value of `--disk-timeout`. If absent, disk writes have no timeout. */
  readonly diskTimeoutMs?: number
  /** The estimated CPU time that one turn may spend on work that can wait, in microseconds. Default: 20,000. */
  readonly turnUs?: number
  /**
   * The minimum timeout for a join or poll, which grows with measured latency and tree depth. A root that fails
   * silently is replaced after the heartbeat timeout plus twice this value: 1.8 s by default. A higher value delays
   * that, but lets the cluster keep a single message order through longer partitions.
   */
  readonly attachTimeoutMs: number
  /**
   * After losing the root, a potential successor waits at least this long for its connections to other servers to open.
   */
  readonly pollMinMs: number
  /**
   * Once some server has offered to accept an orphan, how long the orphan still waits for a nearer ancestor that it has
   * connected to. That ancestor must first ask the root, so on a busy machine this must exceed the network latency.
   * Raise: the tree keeps its shape under load. Lower: a hung ancestor delays recovery less.
   */
  readonly nearerAncestorMs: number
  /** Pause between polls, ±50%. Lower: faster healing, more requests. */
  readonly retryMs: number
  /**
   * How long a server without a parent waits before becoming root, if some known servers have neither answered nor
   * proved dead. High latency extends the wait up to fivefold.
   */
  readonly graceMs: number
  /** A server with an empty log and a configured parent becomes root only after this plus `graceMs`. */
  readonly freshAloneMs: number
  /**
   * A server without a log polls its stored contacts once its configured parent has been silent for this long. Raise:
   * servers started together get their configured parents. Lower: a server whose parent is permanently gone joins
   * sooner.
   */
  readonly rememberedAfterMs: number
  /**
   * A server does not become root while its configured parent accepts connections and may be in a tree. After this long
   * without a JWP response, it reports that and continues as if the parent were down. Raise: a hung parent is waited
   * for longer. Lower: a merely slow parent may be abandoned.
   */
  readonly configuredParentSilenceMs: number
  /** Interval at which a root probes for other trees, ±50%. */
  readonly probeEveryMs: number
  /** If the clock server does not answer within this time, the root generates timestamps itself, and keeps retrying. */
  readonly clockTimeoutMs: number
  /** Minimum batching interval for membership reports and stable index updates; grows with the size of the tree. */
  readonly reportEveryMs: number
  /**
   * A child of the root whose ACKs lag longer than this is removed from the root's successors until it has caught up.
   */
  readonly coreLagLimitMs: number
  /** How long a graceful shutdown waits at most for its entries to be replicated. */
  readonly leaveWaitMs: number
  /**
   * While messages flow, a server logs its users' delivery positions at this interval, plus 5 ms for each server in the
   * cluster. Raise: fewer entries. Lower: clients without a session get fewer duplicates when their server is killed.
   */
  readonly confirmEveryMs: number
  /**
   * Delay between the loss of a server and the root's check of which servers are still in the tree. Raise: servers that
   * only change their parent are not declared gone. Lower: a dead server's users go offline sooner.
   */
  readonly rollCallAfterMs: number
  /**
   * How long a redirected user stays online while reconnecting. Raise: tolerates higher latency and slower logins.
   * Lower: a user who never arrives goes offline sooner.
   */
  readonly movedWithinMs: number
  /** A login or registration that is still undecided after this timeout is rejected with an error. */
  readonly decideWithinMs: number
  /** Timeout for an autoscaled server to join the tree. Must exceed the slowest startup. */
  readonly startWithinMs: number
  /** Backoff after a server fails to start; meanwhile requesters get the failure's reason. */
  readonly startPauseMs: number
  /** How long a lost server is reported. Absent: not at all. */
  readonly lostForMs?: number
  /** How long the log is kept beyond its age limit for an unreachable server. Absent: not at all. */
  readonly awaitServersMs?: number
}

/** The user-configurable limits are in `server-options.ts`; these are internal. */
export interface Limits extends CoreSection<ServerOptionValues, 'limits'> {
  /** Entries per LOG or UP; peers reject more than 4,096. Lower: shorter but more frames. */
  readonly batchEntries: number
  /**
   * Rows per SNAPSHOT part; peers reject more than 4,096. A lower value needs more parts, but each blocks the sender's
   * and receiver's event loops for less time.
   */
  readonly snapshotRows: number
  /**
   * Concurrent pending logins and registrations per address. Raise: one address can delay other logins more. Lower:
   * many users behind one address may be told to retry.
   */
  readonly decidingPerAddress: number
  /**
   * Overrides how many expired publishers are remembered, so that simulations can exceed it. Must match on all servers.
   */
  readonly expiredPublishers?: number | undefined
  /** The same for departures from rooms. */
  readonly recentLeaves?: number | undefined
  /** The feature level of an empty log, so that the playground's log shows no `level` entries. Must match on all servers. */
  readonly initialLevel?: number | undefined
  /**
   * Overrides the share of the quota memory for messages to MQTT clients, so that simulations can exhaust only that
   * quota.
   */
  readonly mqttQueueBytes?: number | undefined
}
