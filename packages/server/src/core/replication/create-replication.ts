/** Builds the tree, the log and their storage. What would be a cycle between components is a callback here. */
import type { Shared } from '../shared.js'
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
import { NetworkLevel } from './log/network-level.js'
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
import { Persistence } from './storage/persistence.js'
import { AloneCheck } from './tree/alone-check.js'
import { Attachment } from './tree/attachment.js'
import { ChildLinks } from './tree/child-links.js'
import { Children } from './tree/children.js'
import { Deadpool } from './tree/deadpool.js'
import { ForeignServers } from './tree/foreign-servers.js'
import { Founding } from './tree/founding.js'
import { ChildHandover } from './tree/child-handover.js'
import { JoinQuestion } from './tree/join-question.js'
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
import { NeighbourMessages } from './tree/neighbour-messages.js'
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

export type Replication = ReturnType<typeof createReplication>

/** @param host is not used before the first input, so it may be filled in after this call */
export function createReplication(shared: Shared, host: ReplicationHost) {
  const { options, platform, time } = shared
  /** A component further up must find the tree as those further down have left it. */
  const treeListeners: TreeListeners = new TreeListeners(() => [
    supportedLevels,
    levelGuard,
    lostServers,
    origins,
    quarantine,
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
    host.treeListeners.beforeLog,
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
  const logFollowers: LogFollowers = new LogFollowers(() => [
    commit,
    stable,
    demand,
    retention,
    persistence,
    intake,
    downlink,
    inSync,
    expiry,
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
  const log = new Log(platform, options.disk?.log, options.disk?.logCache)
  const queue = new OutboundQueue()
  const clocks = new ClockChoice(options.clock)
  const calendar = new WallClock({ ...shared, log })
  const networkLevel = new NetworkLevel({ platform })
  const supportedLevels = new SupportedLevels({ ...shared, role, children, networkLevel })
  const origins = new Origins({ ...shared, host, log, children, deadpool })
  const lostServers: LostServers = new LostServers({
    ...shared,
    role,
    children,
    deadpool,
    onChanged: () => membership.changed(),
  })
  const tree = { role, terms, links, children, deadpool, timers, retry }
  const base = {
    ...shared,
    ...tree,
    log,
    liveTraffic,
    queue,
    clocks,
    calendar,
    networkLevel,
    supportedLevels,
    origins,
    lostServers,
    host,
  }

  const lastSearch = new LastSearch(base)
  const liveness: Liveness = new Liveness({
    ...base,
    appliedFor: (peer) => (peer.purpose === 'parent' ? stable.appliedBelow() : stable.index),
  })
  const foreign = new ForeignServers()
  const otherNetworks = new ForeignServers()
  const position = new OwnPosition(base)
  const aloneCheck = new AloneCheck(base)
  const inSync: InSyncChildren = new InSyncChildren({
    ...base,
    sentTo: (link) => downlink.sentTo(link),
    isDraining: (link) => children.isDraining(link),
    onHeirsChanged: () => topology.announce(),
  })
  const topology: Topology = new Topology({
    ...base,
    ownHeirs: () => inSync.heirs(),
    resumedStamp: () => host.stamps.stampForChildren(),
  })

  const commit: Commit = new Commit({
    ...base,
    inSync,
    alone: aloneCheck,
    storedIndex: () => persistence.storedIndex,
  })
  const truncation = new Truncation({ ...base, commit, followers: logFollowers, projections })
  const ownEntries: OwnEntries = new OwnEntries({
    ...base,
    publish: (run) => uplink.publish(run),
    onForgotten: () => host.publishers.ownEntriesLost(),
  })
  const persistence: Persistence = new Persistence({
    ...base,
    commit,
    projections,
    followers: logFollowers,
    onFailed: (info) => leaving.begin({ exitCode: 1, info: `left the network gracefully: ${info}` }),
  })
  const expiry = new SessionExpiry({ ...base, ownEntries })
  const stable: StableIndex = new StableIndex({
    commit,
    agreedUpTo: () => snapshotInstall.agreedUpTo,
    onMoved: (index) => host.publishers.stable(index),
  })
  const demand = new StabilityDemand()
  const sequencer = new Sequencer({ ...base, expiry, persistence, demand })
  const receipts = new BatchReceipts({ ...base, persistence })
  const levelGuard: LevelGuard = new LevelGuard({
    ...base,
    leaveParent: (why) => attachment.leaveParent(why),
  })
  const levelGate = new LevelGate({ ...base, commit, ownEntries })
  const levelChanges = new LevelChanges({ ...base, ownEntries })
  const quarantine: Quarantine = new Quarantine({
    ...base,
    commit,
    isSnapshotDue: () => snapshotInstall.isWaiting,
    resend: () => uplink.parentFound(),
  })
  const uplink = new Uplink({ ...base, sequencer, receipts, demand, levelGuard, quarantine })
  const downlink = new Downlink({ ...base, commit, receipts, inSync, stable, demand, levelGuard })
  const intake: LogIntake = new LogIntake({
    ...base,
    commit,
    truncation,
    uplink,
    quarantine,
    expiry,
    persistence,
    stable,
    demand,
    onLogBegins: () => snapshotInstall.logBegins(),
  })
  const snapshotInstall: SnapshotInstall = new SnapshotInstall({
    ...base,
    truncation,
    projections,
    persistence,
    intake,
    uplink,
    ownEntries,
    followers: logFollowers,
  })
  const retention = new Retention({ ...base, commit, stable, downlink, projections, persistence })
  const membership: Membership = new Membership({
    ...base,
    stable,
    demand,
    commit,
    onDrainingChanged: () => topology.announce(),
  })
  const leaving = new Leaving({ ...base, sequencer, commit, uplink, downlink })

  const question = new JoinQuestion(base)
  const founding = new Founding({ ...base, listeners: treeListeners })
  const named = new NamedParent(base)
  const windows = new PollWindows(base)
  const search: ParentSearch = new ParentSearch({
    ...base,
    windows,
    position,
    named,
    peers: new Peers(base),
    quarantine,
    question,
    founding,
    onAccepted: (link, answer) => attachment.accepted(link, answer),
  })
  const merging: Merging = new Merging({
    ...base,
    foreign,
    otherNetworks,
    question,
    onAccepted: (link, answer) => attachment.accepted(link, answer),
  })
  const joinRequests = new JoinRequests({
    ...base,
    position,
    topology,
    merging,
    otherNetworks,
    listeners: treeListeners,
    logEnd: () => downlink.end,
    stableIndex: () => stable.index,
    resumedStamp: () => host.stamps.stampForChildren(),
    isSnapshotDue: () => snapshotInstall.isWaiting || quarantine.isOn,
  })
  const attachment = new Attachment({
    ...base,
    topology,
    search,
    joinRequests,
    listeners: treeListeners,
    onMergeLost: (link) => merging.lost(link),
  })
  const childHandover: ChildHandover = new ChildHandover({
    ...base,
    inSync,
    commit,
    membership,
    merging,
    attachment,
  })
  const neighbours = new NeighbourMessages({ liveness, membership })
  const linkRouter = new LinkRouter({
    ...base,
    liveness,
    foreign,
    owners: {
      unknown: new UnknownPeers({ ...base, joinRequests, merging }),
      child: new ChildLinks({ ...base, neighbours, joinRequests, membership, uplink, commit }),
      parent: new ParentLink({
        ...base,
        neighbours,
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
      log,
      liveTraffic,
      queue,
      commit,
      stable,
      demand,
      uplink,
      ownEntries,
      persistence,
      calendar,
      networkLevel,
      levelGate,
      membership,
      childHandover,
      leaving,
      snapshotInstall,
      quarantine,
      retention,
    },
    /** What the server's inputs, turns and status need besides. */
    internals: {
      linkRouter,
      liveness,
      search,
      founding,
      sequencer,
      intake,
      downlink,
      projections,
      levelChanges,
      inSync,
      topology,
      clocks,
      lastSearch,
      lostServers,
      supportedLevels,
    },
    timed: [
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
      membership,
      expiry,
      levelChanges,
      leaving,
    ],
    /** Those whose deadlines a turn with nothing but messages can move. */
    timedByTraffic: [sequencer, receipts, persistence, commit, downlink, retention, membership, quarantine],
  }
}
