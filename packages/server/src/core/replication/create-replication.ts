/** Builds the tree, the log and their storage. What would be a cycle between components is a callback here. */
import type { ReplicationHost } from './host.js'
import { BatchReceipts } from './log/batch-receipts.js'
import { ClockChoice } from './log/clock-choice.js'
import { Commit } from './log/commit.js'
import { Downlink } from './log/downlink.js'
import { InSyncChildren } from './log/in-sync-children.js'
import { LevelChanges } from './log/level-changes.js'
import { LevelGate } from './log/level-gate.js'
import { LevelGuard } from './log/level-guard.js'
import { LogFollowers } from './log/log-follower.js'
import { LogIntake } from './log/log-intake.js'
import { LogProjections } from './log/log-projection.js'
import { LiveTraffic } from './log/live-traffic.js'
import { Log } from './log/log.js'
import { ClusterLevel } from './log/cluster-level.js'
import { NumberRestoration } from './log/number-restoration.js'
import { OutboundQueue } from './log/outbound-queue.js'
import { OwnEntries } from './log/own-entries.js'
import { Quarantine } from './log/quarantine.js'
import { Retention } from './log/retention.js'
import { Sequencer } from './log/sequencer.js'
import { SessionExpiry } from './log/session-expiry.js'
import { SnapshotInstall } from './log/snapshot-install.js'
import { StabilityDemand } from './log/stability-demand.js'
import { StableIndex } from './log/stable-index.js'
import { Truncation } from './log/truncation.js'
import { Uplink } from './log/uplink.js'
import { WallClock } from './log/wall-clock.js'
import { DiskWatch } from './storage/disk-watch.js'
import { Persistence } from './storage/persistence.js'
import { StrictMode } from './strict/strict-mode.js'
import { AloneCheck } from './tree/alone-check.js'
import { Attachment } from './tree/attachment.js'
import { ChildLinks } from './tree/child-links.js'
import { Children } from './tree/children.js'
import { Deadpool } from './tree/deadpool.js'
import { ForeignServers } from './tree/foreign-servers.js'
import { Founding } from './tree/founding.js'
import { ChildHandover } from './tree/child-handover.js'
import { JoinRequestBuilder } from './tree/join-request-builder.js'
import { JoinRequests } from './tree/join-requests.js'
import { LastSearch } from './tree/last-search.js'
import { Leaving } from './tree/leaving.js'
import { LinkRouter } from './tree/link-router.js'
import { LinkTable } from './tree/link-table.js'
import { Liveness } from './tree/liveness.js'
import { LostServers } from './tree/lost-servers.js'
import { Membership } from './tree/membership.js'
import { Merging } from './tree/merging.js'
import { NamedParent } from './tree/named-parent.js'
import { Origins } from './tree/origins.js'
import { ParentLink } from './tree/parent-link.js'
import { ParentSearch } from './tree/parent-search.js'
import { Peers } from './tree/peers.js'
import { PollWindows } from './tree/poll-windows.js'
import { OwnPosition } from './tree/position.js'
import { RetryBudget } from './tree/retry-budget.js'
import { RoleKeeper } from './tree/role.js'
import { SupportedLevels } from './tree/supported-levels.js'
import { Terms } from './tree/terms.js'
import { Timers } from './tree/timers.js'
import { Topology } from './tree/topology.js'
import { TreeListeners } from './tree/tree-listener.js'
import { UnknownPeers } from './tree/unknown-peers.js'
import type { LogCacheLimits, LogStore } from './storage/log-store.js'
import type { ReplicationShared } from './shared.js'

export type Replication = ReturnType<typeof createReplication>

/** @param host is not used before the first input, so it may be filled in after this call */
export function createReplication(
  shared: Omit<ReplicationShared, 'host'>,
  host: ReplicationHost,
  disk: { readonly log?: LogStore; readonly logCache?: LogCacheLimits } = {},
) {
  const { options, platform, time } = shared
  /** A component further up must find the tree as those further down have left it. */
  const treeListeners: TreeListeners = new TreeListeners(() => [
    supportedLevels,
    levelGuard,
    lostServers,
    origins,
    quarantine,
    ...ofStrictMode,
    host.treeListeners.first,
    deadpool,
    merging,
    topology,
    sequencer,
    inSync,
    aloneCheck,
    snapshotInstall,
    truncation,
    expiry,
    ...host.treeListeners.beforeLog,
    intake,
    downlink,
    uplink,
    receipts,
    stable,
    membership,
    ...host.treeListeners.afterLog,
    liveness,
    lastSearch,
  ])
  const followers: LogFollowers = new LogFollowers(() => [
    commit,
    stable,
    demand,
    retention,
    persistence,
    intake,
    downlink,
    inSync,
    expiry,
    restoration,
    host.logFollower,
  ])
  const liveTraffic = new LiveTraffic(time)
  const projections = new LogProjections(() => [liveTraffic, ...host.projections])

  const role = new RoleKeeper()
  const terms = new Terms()
  const links: LinkTable = new LinkTable({ ...shared, onGone: (link) => host.messages.linkGone(link) })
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
  const origins = new Origins({ ...shared, host, log, children, deadpool })
  const lostServers: LostServers = new LostServers({
    ...shared,
    role,
    children,
    deadpool,
    onChanged: () => membership.changed(),
  })
  const demand = new StabilityDemand()
  const tree = { role, terms, links, children, deadpool, timers, retry, origins, lostServers, treeListeners }
  const logState = { log, queue, demand, liveTraffic, clocks, wallClock, clusterLevel, supportedLevels }
  const early = { ...shared, ...tree, ...logState, projections, followers, host }

  const lastSearch = new LastSearch(early)
  const liveness: Liveness = new Liveness({
    ...early,
    appliedFor: (peer) => (peer.purpose === 'parent' ? stable.appliedBelow() : stable.index),
  })
  const foreign = new ForeignServers()
  const otherClusters = new ForeignServers()
  const position: OwnPosition = new OwnPosition({
    ...early,
    ofStrictMode: () =>
      strict && {
        recordVersion: strict.arbiter.state.version,
        mayClaim: strict.takeover.isCandidate,
        treeSize: children.treeSize(),
      },
  })
  const aloneCheck = new AloneCheck(early)
  const inSync: InSyncChildren = new InSyncChildren({
    ...early,
    sentTo: (link) => downlink.sentTo(link),
    isDraining: (link) => children.isDraining(link),
    onHeirsChanged: () => topology.announce(),
  })

  const commit: Commit = new Commit({
    ...early,
    inSync,
    alone: aloneCheck,
    byMembers: options.strict && ((stored) => strict!.members.committable(stored)),
    storedIndex: () => persistence.storedIndex,
  })
  const stable: StableIndex = new StableIndex({
    commit,
    agreedUpTo: () => snapshotInstall.agreedUpTo,
    onMoved: (index) => host.publishers.stable(index),
  })
  const ownEntries: OwnEntries = new OwnEntries({
    ...early,
    publish: (run) => uplink.publish(run),
    publishMessage: (publisher, n, message) => uplink.publishMessage(publisher, n, message),
    onForgotten: () => host.publishers.ownEntriesLost(),
  })
  const persistence: Persistence = new Persistence({
    ...{ ...early, commit, stable },
    logStore: disk.log,
    onFailed: (info) => leaving.begin({ exitCode: 1, info: `stopped: ${info}` }),
  })
  const strict: StrictMode | undefined =
    options.strict &&
    new StrictMode({
      ...{ ...early, ...options.strict, commit, stable, ownEntries, persistence, inSync },
      found: (term) => {
        search.end(undefined)
        founding.found({ isCertainlyAlone: false }, term)
      },
      stepDown: () => childHandover.stepDown(),
      moveTo: (address, why) => attachment.moveTo(address, why),
      pollRequest: (address) => requestBuilder.to(address, { dry: true, root: false }),
      announce: () => topology.announce(),
    })
  const ofStrictMode = strict === undefined ? [] : [strict]
  const base = { ...early, commit, stable, ownEntries, persistence, strict }

  const topology: Topology = new Topology({ ...base, ownHeirs: () => inSync.heirs() })
  const truncation = new Truncation({ ...base, promotedTerm: () => strict?.arbiter.record?.promotedTerm })
  const levelGate = new LevelGate(base)
  const restoration = new NumberRestoration(base)
  const expiry = new SessionExpiry({ ...base, levelGate, restoration })
  const sequencer = new Sequencer({ ...base, expiry, restoration })
  const receipts = new BatchReceipts(base)
  const levelGuard: LevelGuard = new LevelGuard({
    ...base,
    leaveParent: (why) => attachment.leaveParent(why),
  })
  const levelChanges = new LevelChanges(base)
  const quarantine: Quarantine = new Quarantine({
    ...base,
    isSnapshotDue: () => snapshotInstall.isWaiting,
    resend: () => uplink.parentFound(),
  })
  const uplink = new Uplink({ ...base, sequencer, receipts, levelGuard, quarantine })
  const downlink = new Downlink({ ...base, receipts, inSync, levelGuard })
  const intake: LogIntake = new LogIntake({
    ...base,
    truncation,
    uplink,
    quarantine,
    expiry,
    onLogBegins: () => snapshotInstall.logBegins(),
  })
  const snapshotInstall: SnapshotInstall = new SnapshotInstall({ ...base, truncation, intake, uplink })
  const retention = new Retention({ ...base, downlink })
  const membership: Membership = new Membership({
    ...base,
    liveness,
    onDrainingChanged: () => topology.announce(),
  })
  const diskWatch = new DiskWatch({ ...base, onChanged: () => membership.changed() })
  const leaving = new Leaving({ ...base, sequencer, uplink, downlink })

  const requestBuilder: JoinRequestBuilder = new JoinRequestBuilder(base)
  const founding = new Founding(base)
  const named = new NamedParent(base)
  const windows = new PollWindows(base)
  const search: ParentSearch = new ParentSearch({
    ...base,
    windows,
    position,
    named,
    peers: new Peers(base),
    quarantine,
    question: requestBuilder,
    founding,
    onAccepted: (link, answer) => attachment.accepted(link, answer),
  })
  const merging: Merging = new Merging({
    ...base,
    foreign,
    otherClusters,
    question: requestBuilder,
    onAccepted: (link, answer) => attachment.accepted(link, answer),
  })
  const joinRequests: JoinRequests = new JoinRequests({
    ...base,
    position,
    topology,
    merging,
    otherClusters,
    logEnd: () => downlink.end,
    moveTo: (address, why) => attachment.moveTo(address, why),
    isSnapshotDue: () => snapshotInstall.isWaiting || quarantine.isOn,
  })
  const attachment = new Attachment({
    ...base,
    topology,
    search,
    joinRequests,
    onMergeLost: (link) => merging.lost(link),
  })
  const childHandover = new ChildHandover({ ...base, inSync, membership, merging, truncation, attachment })
  const linkRouter = new LinkRouter({
    ...base,
    liveness,
    foreign,
    owners: {
      unknown: new UnknownPeers({ ...base, joinRequests, merging }),
      child: new ChildLinks({ ...base, joinRequests, membership, uplink, downlink, liveness, childHandover }),
      parent: new ParentLink({
        ...base,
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

  return {
    /** What the broker builds on. */
    services: {
      ...tree,
      ...logState,
      commit,
      stable,
      uplink,
      ownEntries,
      persistence,
      levelGate,
      restoration,
      liveness,
      membership,
      childHandover,
      leaving,
      snapshotInstall,
      quarantine,
      retention,
      aloneCheck,
      merging,
      strict,
    },
    /** What the server's inputs, turns and status need besides. */
    internals: {
      linkRouter,
      search,
      founding,
      sequencer,
      intake,
      downlink,
      projections,
      levelChanges,
      inSync,
      topology,
      lastSearch,
    },
    timed: [
      ...ofStrictMode,
      search,
      merging,
      joinRequests,
      quarantine,
      sequencer,
      receipts,
      persistence,
      commit,
      downlink,
      retention,
      diskWatch,
      membership,
      expiry,
      levelChanges,
      leaving,
    ],
    /** Those whose deadlines a turn with nothing but messages can move. */
    timedByTraffic: [
      ...ofStrictMode,
      sequencer,
      receipts,
      persistence,
      commit,
      downlink,
      retention,
      diskWatch,
      membership,
      quarantine,
    ],
  }
}
