/** The interface that replication offers to the layers above it. `host.ts` declares what it needs from them. */
import type { Commit } from './log/commit.js'
import type { LevelGate } from './log/level-gate.js'
import type { LiveTraffic } from './log/live-traffic.js'
import type { Log } from './log/log.js'
import type { ClusterLevel } from './log/cluster-level.js'
import type { NumberRestoration } from './log/number-restoration.js'
import type { OutboundQueue } from './log/outbound-queue.js'
import type { OwnEntries } from './log/own-entries.js'
import type { Quarantine } from './log/quarantine.js'
import type { Retention } from './log/retention.js'
import type { SnapshotInstall } from './log/snapshot-install.js'
import type { StabilityDemand } from './log/stability-demand.js'
import type { StableIndex } from './log/stable-index.js'
import type { Uplink } from './log/uplink.js'
import type { WallClock } from './log/wall-clock.js'
import type { DiskWatch } from './storage/disk-watch.js'
import type { Persistence } from './storage/persistence.js'
import type { StrictMode } from './strict/strict-mode.js'
import type { AloneCheck } from './tree/alone-check.js'
import type { ChildHandover } from './tree/child-handover.js'
import type { Children } from './tree/children.js'
import type { CrashCheck } from './tree/crash-check.js'
import type { Deadpool } from './tree/deadpool.js'
import type { Leaving } from './tree/leaving.js'
import type { LinkTable } from './tree/link-table.js'
import type { Liveness } from './tree/liveness.js'
import type { LostServers } from './tree/lost-servers.js'
import type { Membership } from './tree/membership.js'
import type { Merging } from './tree/merging.js'
import type { RetryBudget } from './tree/retry-budget.js'
import type { RoleKeeper } from './tree/role.js'
import type { Timers } from './tree/timers.js'

export type { LogProjection, Restart } from './log/log-projection.js'
export type { LogFollower } from './log/log-follower.js'
export type { LogHold } from './log/retention.js'
export type { WhenApplied } from './log/own-entries.js'
export type { TableChanges, Tables } from './storage/store-change.js'
export type { Child } from './tree/child.js'
export type { LinkOwner } from './tree/link-owner.js'
export type { PeerLink } from './tree/link-table.js'
export type { ChildJoined, ParentFound, TreeListener } from './tree/tree-listener.js'
export { entryOverheadBytes } from './log/log.js'
export { PublisherNumbers } from './log/publisher-numbers.js'
export { endpointKey } from './tree/endpoint-key.js'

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

/** Services for reading the log. */
export interface LogServices {
  readonly log: LogView
  readonly commit: Pick<Commit, 'applied' | 'index'>
  readonly stable: Pick<StableIndex, 'index'>
  readonly retention: Pick<Retention, 'hold' | 'isBehind'>
  readonly liveTraffic: Pick<LiveTraffic, 'isRecent'>
  readonly wallClock: Pick<WallClock, 'hybridMs'>
  readonly clusterLevel: ClusterLevel
}

/** Services for appending to the log. */
export interface WriteServices {
  readonly ownEntries: Pick<
    OwnEntries,
    'mayContinueRun' | 'publish' | 'publishActivity' | 'publishJson' | 'publishLines'
  >
  readonly levelGate: Pick<LevelGate, 'mayOccur' | 'needsOperator' | 'open' | 'whyNot'>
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
  readonly merging: Pick<Merging, 'silent'>
  readonly childHandover: Pick<ChildHandover, 'advance'>
  readonly strict?: Pick<StrictMode, 'availability' | 'checkReplaceable' | 'status'> | undefined
  readonly leaving: Pick<Leaving, 'begin'>
  readonly quarantine: Pick<Quarantine, 'hasStartedEmpty' | 'isOn'>
  readonly snapshotInstall: Pick<SnapshotInstall, 'isWaiting'>
}
