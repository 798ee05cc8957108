/** The interface that replication offers to the layers above it. `host.ts` declares what it needs from them. */
import type { AloneCheck } from './commit/alone-check.js'
import type { Commit } from './commit/commit.js'
import type { StabilityDemand } from './commit/stability-demand.js'
import type { StableIndex } from './commit/stable-index.js'
import type { ChildHandover } from './joining/child-handover.js'
import type { Leaving } from './joining/leaving.js'
import type { Membership } from './joining/membership.js'
import type { LoggedLevel } from './levels/cluster-level.js'
import type { LevelGate } from './levels/level-gate.js'
import type { LinkTable } from './links/link-table.js'
import type { Liveness } from './links/liveness.js'
import type { RetryBudget } from './links/retry-budget.js'
import type { Timers } from './links/timers.js'
import type { LiveTraffic } from './log/live-traffic.js'
import type { LogProjection } from './log/log-projection.js'
import type { Log } from './log/log.js'
import type { OutboundQueue } from './log/outbound-queue.js'
import type { OtherTrees } from './merging/other-trees.js'
import type { Quarantine } from './merging/quarantine.js'
import type { Retention } from './pipeline/retention.js'
import type { SnapshotInstall } from './pipeline/snapshot-install.js'
import type { Uplink } from './pipeline/uplink.js'
import type { NumberRestoration } from './publishers/number-restoration.js'
import type { OwnEntries } from './publishers/own-entries.js'
import type { DiskWatch } from './storage/disk-watch.js'
import type { Persistence } from './storage/persistence.js'
import type { StrictMode } from './strict/strict-mode.js'
import type { WallClock } from './time/wall-clock.js'
import type { Children } from './tree/children.js'
import type { CrashCheck } from './tree/crash-check.js'
import type { Deadpool } from './tree/deadpool.js'
import type { LostServers } from './tree/lost-servers.js'
import type { RoleKeeper } from './tree/role.js'

export type { LoggedLevel }
export type { LogProjection, Restart } from './log/log-projection.js'
export type { LogFollower } from './log/log-follower.js'
export type { LogHold } from './pipeline/retention.js'
export type { WhenApplied } from './publishers/own-entries.js'
export type { TableChanges, Tables } from './log/store-change.js'
export type { Child } from './tree/child.js'
export type { LinkOwner } from './links/link-owner.js'
export type { PeerLink } from './links/link-table.js'
export type { ChildJoined, ParentFound, TreeListener } from './tree/tree-listener.js'
export { entryOverheadBytes } from './log/log.js'
export { PublisherNumbers } from './log/publisher-numbers.js'
export { endpointKey } from './links/endpoint-key.js'

/** The log, without the methods that change it. */
export type LogView = Pick<
  Log,
  | 'activitiesBetween'
  | 'at'
  | 'base'
  | 'baseline'
  | 'appendedBytes'
  | 'bytes'
  | 'epochAt'
  | 'has'
  | 'last'
  | 'lastEpoch'
  | 'lastNumber'
  | 'lastOf'
  | 'lastTimestamp'
  | 'lineage'
  | 'lineageUpTo'
  | 'marksOf'
  | 'mixedRunFrom'
  | 'mixedRunsBetween'
  | 'runFrom'
  | 'runUpTo'
  | 'runsBetween'
  | 'skipOriginAt'
  | 'skippedAt'
>

/** Each component of the broker picks from these what it uses. */
export type ReplicationServices = LogServices & WriteServices & TreeServices

/** Services for reading the log. */
export interface LogServices {
  readonly log: LogView
  readonly commit: Pick<Commit, 'applied' | 'index'>
  readonly stable: Pick<StableIndex, 'index'>
  readonly retention: Pick<Retention, 'hold' | 'isBehind'>
  readonly liveTraffic: Pick<LiveTraffic, 'isRecent'>
  readonly wallClock: Pick<WallClock, 'hybridMs'>
  readonly clusterLevel: LoggedLevel & LogProjection
}

/** Services for appending to the log. */
export interface WriteServices {
  readonly ownEntries: Pick<OwnEntries, 'publish' | 'publishActivity' | 'publishJson' | 'publishLines'>
  readonly levelGate: Pick<LevelGate, 'isSupported'>
  readonly restoration: Pick<NumberRestoration, 'restore'>
  readonly uplink: Pick<Uplink, 'awaitHeld' | 'publish'>
  readonly queue: Pick<OutboundQueue, 'all' | 'bytes' | 'has' | 'replace' | 'size'>
  readonly demand: Pick<StabilityDemand, 'ask'>
  readonly persistence: Pick<Persistence, 'isBehind' | 'probe'>
  readonly diskWatch: Pick<DiskWatch, 'callsForHandover' | 'isSlow'>
}

/** This server's position in the tree, and its links. */
export interface TreeServices {
  readonly role: Pick<
    RoleKeeper,
    'drain' | 'isDraining' | 'isDrainRequested' | 'isLeaving' | 'isOrphan' | 'isRoot' | 'parentLink'
  >
  readonly liveness: Pick<Liveness, 'longStallEndedMs'>
  readonly children: Pick<Children, 'all' | 'count' | 'get' | 'treeSize'>
  readonly deadpool: Pick<
    Deadpool,
    'absent' | 'candidates' | 'contacts' | 'heirs' | 'members' | 'path' | 'refused'
  >
  readonly lostServers: Pick<LostServers, 'isLost' | 'lostAtMs'>
  readonly links: Pick<LinkTable, 'close' | 'dial' | 'get' | 'send'>
  readonly timers: Pick<Timers, 'attachTimeoutMs' | 'graceMs'>
  readonly retry: Pick<RetryBudget, 'longestAnswerMs' | 'longestOpeningMs' | 'timedOut'>
  readonly membership: Pick<Membership, 'changed'>
  readonly aloneCheck: Pick<AloneCheck, 'uncertainSinceMs'>
  readonly crashCheck: Pick<CrashCheck, 'hasCrashed'>
  readonly otherTrees: Pick<OtherTrees, 'silent'>
  readonly childHandover: Pick<ChildHandover, 'advance'>
  readonly mode: {
    /** Undefined in the available mode, to which a server may switch after its start. */
    readonly strict:
      | Pick<StrictMode, 'availability' | 'checkReplaceable' | 'clusterMode' | 'promotedTerm' | 'status'>
      | undefined
  }
  readonly leaving: Pick<Leaving, 'begin'>
  readonly quarantine: Pick<Quarantine, 'hasStartedEmpty' | 'isOn'>
  readonly snapshotInstall: Pick<SnapshotInstall, 'isWaiting'>
}
