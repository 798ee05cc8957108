/** The steps that construct replication's components, in the order in which `createReplication` runs them. */
import { BatchReceipts } from './pipeline/batch-receipts.js'
import { ClockChoice } from './time/clock-choice.js'
import { Commit } from './commit/commit.js'
import { Downlink } from './pipeline/downlink.js'
import { InSyncChildren } from './commit/in-sync-children.js'
import { LevelChanges } from './levels/level-changes.js'
import { LevelGate } from './levels/level-gate.js'
import { LevelGuard } from './levels/level-guard.js'
import type { LogFollowers } from './log/log-follower.js'
import { LogIntake } from './pipeline/log-intake.js'
import { LogProjections } from './log/log-projection.js'
import { LiveTraffic } from './log/live-traffic.js'
import { Log } from './log/log.js'
import { ClusterLevel } from './levels/cluster-level.js'
import { NumberRestoration } from './publishers/number-restoration.js'
import { OutboundQueue } from './log/outbound-queue.js'
import { OwnEntries } from './publishers/own-entries.js'
import { Quarantine } from './merging/quarantine.js'
import { Retention } from './pipeline/retention.js'
import { RevocationsFirst } from './merging/revocations-first.js'
import { Sequencer } from './pipeline/sequencer.js'
import { SessionExpiry } from './publishers/publisher-expiry.js'
import { SnapshotInstall } from './pipeline/snapshot-install.js'
import { StabilityDemand } from './commit/stability-demand.js'
import { StableIndex } from './commit/stable-index.js'
import { Truncation } from './pipeline/truncation.js'
import { UnreachableServers } from './merging/merge-retention.js'
import { Uplink } from './pipeline/uplink.js'
import { WallClock } from './time/wall-clock.js'
import { DiskWatch } from './storage/disk-watch.js'
import { Persistence } from './storage/persistence.js'
import { StrictMode } from './strict/strict-mode.js'
import { AloneCheck } from './commit/alone-check.js'
import { CrashCheck } from './tree/crash-check.js'
import { Attachment } from './joining/attachment.js'
import { ChildLinks } from './dispatch/child-links.js'
import { Children } from './tree/children.js'
import { Deadpool } from './tree/deadpool.js'
import { ForeignServers } from './links/foreign-servers.js'
import { Founding } from './election/founding.js'
import { ChildHandover } from './joining/child-handover.js'
import { JoinRequestBuilder } from './election/join-request-builder.js'
import { JoinRequests } from './joining/join-requests.js'
import { LastSearch } from './election/last-search.js'
import { Leaving } from './joining/leaving.js'
import { LinkRouter } from './links/link-router.js'
import { LinkTable } from './links/link-table.js'
import { Liveness } from './links/liveness.js'
import { LostServers } from './tree/lost-servers.js'
import { Membership } from './joining/membership.js'
import { Merging } from './merging/other-trees.js'
import { NamedParent } from './election/named-parent.js'
import { Origins } from './merging/origins.js'
import { ParentLink } from './dispatch/parent-link.js'
import { ParentSearch } from './election/parent-search.js'
import { Peers } from './election/peers.js'
import { PollWindows } from './election/poll-windows.js'
import { OwnPosition } from './election/position.js'
import { RetryBudget } from './links/retry-budget.js'
import { RoleKeeper } from './tree/role.js'
import { SupportedLevels } from './levels/supported-levels.js'
import { Terms } from './tree/terms.js'
import { Timers } from './links/timers.js'
import { Topology } from './joining/topology.js'
import type { TreeListeners } from './tree/tree-listener.js'
import { UnknownPeers } from './dispatch/unknown-peers.js'
import type { LogCacheLimits, LogStore } from './log/log-store.js'
import type { ReplicationShared } from './shared.js'

export interface LogStorage {
  readonly log?: LogStore
  readonly logCache?: LogCacheLimits
}

/**
 * Gives a step the components of later steps, which breaks their dependency cycles. Call it only inside callbacks: it throws
 * until all steps have run.
 */
export type Later = () => {
  readonly stable: StableIndex
  readonly strict: StrictMode | undefined
  readonly topology: Topology
  readonly uplink: Uplink
  readonly revocations: RevocationsFirst
  readonly downlink: Downlink
  readonly snapshotInstall: SnapshotInstall
  readonly membership: Membership
  readonly leaving: Leaving
  readonly requestBuilder: JoinRequestBuilder
  readonly founding: Founding
  readonly search: ParentSearch
  readonly merging: Merging
  readonly attachment: Attachment
  readonly childHandover: ChildHandover
}

type State = ReturnType<typeof createState>['state']
type PeerTracking = ReturnType<typeof createPeerTracking>
type Durability = ReturnType<typeof createDurability>
/** The dependencies shared by all the `create…` functions that run after `createStrictMode`. */
type CommonParts = State & Durability & { readonly strict: StrictMode | undefined }
type Sequencing = ReturnType<typeof createSequencing>
type LogTransfer = ReturnType<typeof createLogTransfer>
type Lifecycle = ReturnType<typeof createLifecycle>
type Discovery = ReturnType<typeof createDiscovery>
type Joining = ReturnType<typeof createJoining>

/** Every component except the link router, which is built from them. */
export type Components = CommonParts &
  PeerTracking &
  Sequencing &
  LogTransfer &
  Lifecycle &
  Discovery &
  Joining

/** The state of the tree and of the log, which all other components work on. */
export function createState(
  shared: ReplicationShared,
  disk: LogStorage,
  treeListeners: TreeListeners,
  followers: LogFollowers,
  later: Later,
) {
  const { options, platform, time, host } = shared
  const liveTraffic = new LiveTraffic(time)
  const projections = new LogProjections(() => [liveTraffic, ...host.projections])

  const role = new RoleKeeper()
  const terms = new Terms()
  const links = new LinkTable({ ...shared, onGone: (link) => host.messages.linkGone(link) })
  const children = new Children({ ...shared, links, listeners: treeListeners })
  const deadpool = new Deadpool({ ...shared, children })
  const timers = new Timers({ ...shared, links, deadpool, children })
  const retry = new RetryBudget({ time, timers, deadpool })
  const log = new Log(platform, disk.log, disk.logCache)
  const queue = new OutboundQueue()
  const clocks = new ClockChoice(options.clock)
  const wallClock = new WallClock({ ...shared, log })
  const clusterLevel = new ClusterLevel({ platform })
  const supportedLevels = new SupportedLevels({ ...shared, role, children, clusterLevel })
  const origins = new Origins({ ...shared, log, children, deadpool })
  const lostServers = new LostServers({
    ...shared,
    role,
    children,
    deadpool,
    onChanged: (isLoss) => later().membership.changed(isLoss),
  })
  const demand = new StabilityDemand()
  const tree = { role, terms, links, children, deadpool, timers, retry, origins, lostServers, treeListeners }
  const logState = { log, queue, demand, liveTraffic, clocks, wallClock, clusterLevel, supportedLevels }
  return { tree, logState, state: { ...shared, ...tree, ...logState, projections, followers } }
}

/** Tracks the other servers: which are alive, incompatible or in sync, and how this one ranks among them. */
export function createPeerTracking(state: State, later: Later) {
  const { children } = state
  const lastSearch = new LastSearch(state)
  const liveness = new Liveness({
    ...state,
    appliedFor: (peer) => (peer.purpose === 'parent' ? later().stable.appliedBelow() : later().stable.index),
  })
  const foreign = new ForeignServers()
  const otherClusters = new ForeignServers()
  const position = new OwnPosition({
    ...state,
    ofStrictMode: () => {
      const { strict } = later()
      return (
        strict && {
          recordVersion: strict.arbiter.state.version,
          mayClaim: strict.takeover.isCandidate,
          treeSize: children.treeSize(),
        }
      )
    },
  })
  const aloneCheck = new AloneCheck(state)
  const crashCheck = new CrashCheck(state)
  const inSync = new InSyncChildren({
    ...state,
    sentTo: (link) => later().downlink.sentTo(link),
    isDraining: (link) => children.isDraining(link),
    onHeirsChanged: () => later().topology.announce(),
  })
  return { lastSearch, liveness, foreign, otherClusters, position, aloneCheck, crashCheck, inSync }
}

/** Tracks how far the log is stored, committed and stable, and publishes this server's own entries. */
export function createDurability(
  state: State,
  { inSync, aloneCheck }: PeerTracking,
  disk: LogStorage,
  later: Later,
) {
  const { options, host } = state
  const commit: Commit = new Commit({
    ...state,
    inSync,
    alone: aloneCheck,
    byMembers: options.strict && ((stored) => later().strict!.members.committable(stored)),
    storedIndex: () => persistence.storedIndex,
  })
  const stable = new StableIndex({
    commit,
    agreedUpTo: () => later().snapshotInstall.agreedUpTo,
    onMoved: (index) => host.publishers.stable(index),
  })
  const ownEntries = new OwnEntries({
    ...state,
    publish: (run) => later().uplink.publish(run),
    publishMessage: (publisher, n, message) => later().uplink.publishMessage(publisher, n, message),
    onForgotten: () => host.publishers.ownEntriesLost(),
  })
  const persistence = new Persistence({
    ...{ ...state, commit, stable },
    logStore: disk.log,
    onFailed: (info) => later().leaving.begin({ exitCode: 1, info: `stopped: ${info}` }),
  })
  return { commit, stable, ownEntries, persistence }
}

/** Returns undefined in the default mode. */
export function createStrictMode(
  state: State,
  durability: Durability,
  { inSync }: PeerTracking,
  later: Later,
): StrictMode | undefined {
  const { strict: settings } = state.options
  if (settings === undefined) return undefined
  return new StrictMode({
    ...state,
    ...settings,
    ...durability,
    inSync,
    found: (term) => {
      later().search.end(undefined)
      later().founding.found({ isCertainlyAlone: false }, term)
    },
    stepDown: () => later().childHandover.stepDown(),
    moveTo: (address, why) => later().attachment.moveTo(address, why),
    pollRequest: (address) => later().requestBuilder.to(address, { dry: true, root: false }),
    announce: () => later().topology.announce(),
  })
}

/**
 * Creates the components that sequence and truncate log entries, expire idle publishers, and announce the root's
 * successors.
 */
export function createSequencing(parts: CommonParts, { inSync }: PeerTracking, later: Later) {
  const { strict } = parts
  const topology = new Topology({ ...parts, ownHeirs: () => inSync.heirs() })
  const truncation = new Truncation({
    ...parts,
    promotedTerm: () => strict?.arbiter.record?.promotedTerm,
    beforeUndo: (end) => later().revocations.remember(end),
    requeued: (removed) => later().revocations.requeued(removed),
  })
  const levelGate = new LevelGate(parts)
  const restoration = new NumberRestoration(parts)
  const expiry = new SessionExpiry({ ...parts, levelGate, restoration })
  const sequencer = new Sequencer({ ...parts, expiry, restoration })
  return { topology, truncation, levelGate, restoration, expiry, sequencer }
}

/** Sends entries up the tree and the log down, as far as feature levels allow, and drops what all servers have. */
export function createLogTransfer(
  parts: CommonParts,
  { inSync }: PeerTracking,
  { sequencer, truncation, expiry }: Sequencing,
  later: Later,
) {
  const receipts = new BatchReceipts(parts)
  const levelGuard = new LevelGuard({
    ...parts,
    leaveParent: (why) => later().attachment.leaveParent(why),
  })
  const levelChanges = new LevelChanges(parts)
  const quarantine: Quarantine = new Quarantine({
    ...parts,
    isSnapshotDue: () => snapshotInstall.isWaiting,
    resend: () => uplink.parentFound(),
  })
  const revocations: RevocationsFirst = new RevocationsFirst({
    ...parts,
    quarantine,
    isSnapshotDue: () => snapshotInstall.isWaiting,
    publishFirst: (runs) => uplink.publishFirst(runs),
    resend: () => uplink.parentFound(),
  })
  const isHeldBack = (): boolean => quarantine.isOn || revocations.isWaiting
  const uplink = new Uplink({ ...parts, sequencer, receipts, levelGuard, isHeldBack })
  const downlink = new Downlink({ ...parts, receipts, inSync, levelGuard })
  const intake: LogIntake = new LogIntake({
    ...parts,
    truncation,
    uplink,
    quarantine,
    expiry,
    onLogBegins: () => snapshotInstall.logBegins(),
  })
  const snapshotInstall = new SnapshotInstall({ ...parts, truncation, intake, uplink })
  const unreachable = new UnreachableServers({
    ...parts,
    silent: () => later().merging.silent(),
    onChanged: () => later().membership.changed(),
  })
  const retention = new Retention({ ...parts, downlink, unreachable })
  return {
    unreachable,
    receipts,
    levelGuard,
    levelChanges,
    quarantine,
    revocations,
    uplink,
    downlink,
    intake,
    snapshotInstall,
    retention,
  }
}

/** Reports this server's state to the tree, watches its disk, and shuts it down gracefully. */
export function createLifecycle(
  parts: CommonParts,
  { liveness }: PeerTracking,
  { topology, sequencer }: Sequencing,
  { uplink, downlink, unreachable }: LogTransfer,
) {
  const membership = new Membership({
    ...parts,
    unreachable,
    liveness,
    onDrainingChanged: () => topology.announce(),
  })
  const diskWatch = new DiskWatch({ ...parts, onChanged: () => membership.changed() })
  const leaving = new Leaving({ ...parts, sequencer, uplink, downlink })
  return { membership, diskWatch, leaving }
}

/**
 * Creates the components with which a server searches for a parent, and a root searches for other trees to merge with.
 */
export function createDiscovery(
  parts: CommonParts,
  { position, foreign, otherClusters }: PeerTracking,
  { quarantine, unreachable }: LogTransfer,
  later: Later,
) {
  const requestBuilder = new JoinRequestBuilder({ ...parts, unreachable })
  const founding = new Founding(parts)
  const named = new NamedParent(parts)
  const windows = new PollWindows(parts)
  const search = new ParentSearch({
    ...parts,
    windows,
    position,
    named,
    peers: new Peers(parts),
    quarantine,
    question: requestBuilder,
    founding,
    onAccepted: (link, answer) => later().attachment.accepted(link, answer),
  })
  const merging = new Merging({
    ...parts,
    unreachable,
    foreign,
    otherClusters,
    question: requestBuilder,
    onAccepted: (link, answer) => later().attachment.accepted(link, answer),
  })
  return { requestBuilder, founding, search, merging }
}

/** Changes the tree's shape: accepts children, attaches to a parent, and hands children over. */
export function createJoining(
  parts: CommonParts,
  { position, otherClusters, inSync }: PeerTracking,
  { topology, truncation }: Sequencing,
  { downlink, snapshotInstall, quarantine, unreachable }: LogTransfer,
  { membership, diskWatch }: Lifecycle,
  { search, merging }: Discovery,
) {
  const joinRequests: JoinRequests = new JoinRequests({
    ...parts,
    position,
    topology,
    merging,
    unreachable,
    otherClusters,
    logEnd: () => downlink.end,
    moveTo: (address, why) => attachment.moveTo(address, why),
    isSnapshotDue: () => snapshotInstall.isWaiting || quarantine.isOn,
  })
  const attachment = new Attachment({
    ...parts,
    topology,
    search,
    joinRequests,
    onMergeLost: (link) => merging.lost(link),
  })
  const childHandover = new ChildHandover({
    ...parts,
    inSync,
    membership,
    diskWatch,
    merging,
    truncation,
    attachment,
  })
  return { joinRequests, attachment, childHandover }
}

/** Assigns each link purpose to the component that handles it. */
export function createLinkRouter(parts: CommonParts, components: Components): LinkRouter {
  const { host, strict } = parts
  const { liveness, foreign, aloneCheck, uplink, downlink, intake, snapshotInstall } = components
  const { membership, search, merging, joinRequests, attachment, childHandover } = components
  return new LinkRouter({
    ...parts,
    liveness,
    foreign,
    owners: {
      unknown: new UnknownPeers({ ...parts, joinRequests, merging }),
      child: new ChildLinks({
        ...parts,
        joinRequests,
        membership,
        uplink,
        downlink,
        liveness,
        childHandover,
      }),
      parent: new ParentLink({
        ...parts,
        attachment,
        joinRequests,
        membership,
        intake,
        uplink,
        snapshots: snapshotInstall,
      }),
      inquiry: search,
      merge: merging,
      probe: merging,
      'liveness-probe': aloneCheck,
      'crash-probe': components.crashCheck,
      get 'quorum-check'() {
        return strict!.quorumCheck
      },
      get 'move-up'() {
        return strict!.moveUp
      },
      get offer() {
        return host.linkOwners.offer
      },
      get 'capacity-request'() {
        return host.linkOwners['capacity-request']
      },
      get refuge() {
        return host.linkOwners.refuge
      },
    },
  })
}
