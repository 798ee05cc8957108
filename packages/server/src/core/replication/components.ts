/**
 * Replication's components, from the lowest folder to the highest. Each is given this whole object, but sees only what
 * its `Needs` type declares. A constructor may use only the components before it.
 */
import type { Effects } from '../base/outbox.js'
import type { Shared } from '../base/shared.js'
import { withFields } from '../base/with-fields.js'
import { AloneCheck } from './commit/alone-check.js'
import { Commit, type CommitRule } from './commit/commit.js'
import { ChildRule } from './commit/child-rule.js'
import { InSyncChildren } from './commit/in-sync-children.js'
import { StabilityDemand } from './commit/stability-demand.js'
import { StableIndex } from './commit/stable-index.js'
import { ChildLinks } from './dispatch/child-links.js'
import { ParentLink } from './dispatch/parent-link.js'
import { UnknownPeers } from './dispatch/unknown-peers.js'
import type { ReplicationEffect } from './effects.js'
import { ConfiguredParent } from './election/configured-parent.js'
import { Founding } from './election/founding.js'
import { JoinRequestBuilder } from './election/join-request-builder.js'
import { LastSearch } from './election/last-search.js'
import { ParentChoice } from './election/parent-choice.js'
import { ParentSearch } from './election/parent-search.js'
import { Peers } from './election/peers.js'
import { PollWindows } from './election/poll-windows.js'
import { OwnPosition } from './election/position.js'
import { SearchBackoff } from './election/search-backoff.js'
import type { ReplicationHost } from './host.js'
import { Attachment } from './joining/attachment.js'
import { ChildHandover } from './joining/child-handover.js'
import { JoinRequests } from './joining/join-requests.js'
import { Leaving } from './joining/leaving.js'
import { Membership } from './joining/membership.js'
import { Topology } from './joining/topology.js'
import { ClusterLevel } from './levels/cluster-level.js'
import { LevelGate } from './levels/level-gate.js'
import { LevelGuard } from './levels/level-guard.js'
import { SupportedLevels } from './levels/supported-levels.js'
import { ForeignServers } from './links/foreign-servers.js'
import type { LinkOwner } from './links/link-owner.js'
import { LinkRouter } from './links/link-router.js'
import { LinkTable, type LinkPurpose } from './links/link-table.js'
import { Liveness } from './links/liveness.js'
import { RetryBudget } from './links/retry-budget.js'
import { Timers, type TreeShape } from './links/timers.js'
import { LiveTraffic } from './log/live-traffic.js'
import type { LogFollower } from './log/log-follower.js'
import { LogProjections } from './log/log-projection.js'
import type { LogCacheLimits, LogStore } from './log/log-store.js'
import { Log } from './log/log.js'
import { OutboundQueue } from './log/outbound-queue.js'
import { MergeRetention } from './merging/merge-retention.js'
import { Merging } from './merging/merging.js'
import { Origins } from './merging/origins.js'
import { OtherTrees } from './merging/other-trees.js'
import { Quarantine } from './merging/quarantine.js'
import { RevocationsFirst } from './merging/revocations-first.js'
import { Seniority } from './merging/seniority.js'
import { BatchReceipts } from './pipeline/batch-receipts.js'
import { Downlink } from './pipeline/downlink.js'
import type { Forks } from './pipeline/forks.js'
import { LogIntake } from './pipeline/log-intake.js'
import { Retention } from './pipeline/retention.js'
import { Sequencer } from './pipeline/sequencer.js'
import { SnapshotInstall } from './pipeline/snapshot-install.js'
import { Truncation } from './pipeline/truncation.js'
import { Uplink } from './pipeline/uplink.js'
import { NumberRestoration } from './publishers/number-restoration.js'
import { OwnEntries } from './publishers/own-entries.js'
import { PublisherExpiry } from './publishers/publisher-expiry.js'
import { DiskWatch } from './storage/disk-watch.js'
import { Persistence } from './storage/persistence.js'
import { StrictMode } from './strict/strict-mode.js'
import { ClockChoice } from './time/clock-choice.js'
import { WallClock } from './time/wall-clock.js'
import { Children } from './tree/children.js'
import { CrashCheck } from './tree/crash-check.js'
import { Deadpool } from './tree/deadpool.js'
import { LostServers } from './tree/lost-servers.js'
import { RoleKeeper } from './tree/role.js'
import { Terms } from './tree/terms.js'
import type { TreeListeners } from './tree/tree-listener.js'

export interface Surroundings extends Shared {
  readonly outbox: Effects<ReplicationEffect>
  /** Is not used before the first input, so it may be filled in later. */
  readonly host: ReplicationHost
  readonly limitsInForce: { leaveStrictMode(): void }
  readonly logStore: LogStore | undefined
  readonly logCache: LogCacheLimits | undefined
  readonly treeListeners: TreeListeners
  readonly followers: LogFollower
}

export class Components extends withFields<Surroundings>() {
  readonly links: LinkTable = new LinkTable({
    outbox: this.outbox,
    time: this.time,
    onGone: (link) => this.host.messages.linkGone(link),
  })
  readonly timers: Timers = new Timers(this)
  readonly retry: RetryBudget = new RetryBudget(this)
  readonly liveness: Liveness = new Liveness(this)
  readonly foreign = new ForeignServers()
  /** Clusters that can never merge with ours. */
  readonly otherClusters = new ForeignServers()
  readonly linkRouter: LinkRouter = new LinkRouter(this)

  readonly log = new Log(this.platform, this.logStore, this.logCache)
  readonly queue = new OutboundQueue()
  readonly liveTraffic = new LiveTraffic(this.time)
  readonly projections = new LogProjections(() => [this.liveTraffic, ...this.host.projections])

  readonly role = new RoleKeeper()
  readonly terms = new Terms()
  readonly children: Children = new Children(this)
  readonly deadpool: Deadpool = new Deadpool(this)
  readonly treeShape: TreeShape = this.deadpool
  readonly lostServers: LostServers = new LostServers(this)
  readonly crashCheck: CrashCheck = new CrashCheck(this)

  readonly inSync: InSyncChildren = new InSyncChildren(this)
  readonly aloneCheck: AloneCheck = new AloneCheck(this)
  readonly commit: Commit = new Commit(this)
  readonly childRule: ChildRule = new ChildRule(this)
  readonly stable: StableIndex = new StableIndex(this)
  readonly demand = new StabilityDemand()

  readonly clocks = new ClockChoice(this.options.clock)
  readonly wallClock: WallClock = new WallClock(this)

  readonly clusterLevel: ClusterLevel = new ClusterLevel(this, this.options.limits.initialLevel)
  readonly supportedLevels: SupportedLevels = new SupportedLevels(this)
  readonly levelGate: LevelGate = new LevelGate(this)
  readonly levelGuard: LevelGuard = new LevelGuard(this)

  readonly persistence: Persistence = new Persistence(this)
  readonly diskWatch: DiskWatch = new DiskWatch(this)

  readonly ownEntries: OwnEntries = new OwnEntries(this)
  readonly restoration: NumberRestoration = new NumberRestoration(this)
  readonly expiry: PublisherExpiry = new PublisherExpiry(this)

  readonly uplink: Uplink = new Uplink(this)
  readonly receipts: BatchReceipts = new BatchReceipts(this)
  readonly sequencer: Sequencer = new Sequencer(this)
  readonly downlink: Downlink = new Downlink(this)
  readonly intake: LogIntake = new LogIntake(this)
  readonly truncation: Truncation = new Truncation(this)
  readonly snapshotInstall: SnapshotInstall = new SnapshotInstall(this)
  readonly retention: Retention = new Retention(this)

  readonly position: OwnPosition = new OwnPosition(this)
  readonly requestBuilder: JoinRequestBuilder = new JoinRequestBuilder(this)
  readonly configuredParent: ConfiguredParent = new ConfiguredParent(this)
  readonly peers: Peers = new Peers(this)
  readonly windows: PollWindows = new PollWindows(this)
  readonly parentChoice: ParentChoice = new ParentChoice(this)
  readonly backoff: SearchBackoff = new SearchBackoff(this)
  readonly founding: Founding = new Founding(this)
  readonly search: ParentSearch = new ParentSearch(this)
  readonly lastSearch: LastSearch = new LastSearch(this)

  readonly topology: Topology = new Topology(this)
  readonly membership: Membership = new Membership(this)
  readonly joinRequests: JoinRequests = new JoinRequests(this)
  readonly attachment: Attachment = new Attachment(this)
  readonly childHandover: ChildHandover = new ChildHandover(this)
  readonly leaving: Leaving = new Leaving(this)

  readonly origins: Origins = new Origins(this)
  readonly mergeRetention: MergeRetention = new MergeRetention(this)
  readonly seniority: Seniority = new Seniority(this)
  readonly otherTrees: OtherTrees = new OtherTrees(this)
  readonly quarantine: Quarantine = new Quarantine(this)
  readonly revocations: RevocationsFirst = new RevocationsFirst(this)
  readonly forks: Forks = new Merging(this)

  /** Use `strict`, except for links, which may outlast the mode. */
  readonly strictMode: StrictMode | undefined =
    this.options.strict && new StrictMode(this, this.options.strict)

  /** Undefined in the available mode, to which a server may switch after its start. */
  get strict(): StrictMode | undefined {
    return this.options.strict && this.strictMode
  }

  get commitRule(): CommitRule {
    return this.strict?.members ?? this.childRule
  }

  /** For the layers above, which copy what they use. */
  readonly mode: { readonly strict: StrictMode | undefined } = this

  readonly linkOwners: Readonly<Record<LinkPurpose, LinkOwner>> = linkOwnersOf(this)
}

/** Assigns each link purpose to the component that handles it. */
function linkOwnersOf(components: Components): Record<LinkPurpose, LinkOwner> {
  const { host } = components
  return {
    unknown: new UnknownPeers(components),
    child: new ChildLinks(components),
    parent: new ParentLink(components),
    inquiry: components.search,
    merge: components.otherTrees,
    probe: components.otherTrees,
    'liveness-probe': components.aloneCheck,
    'crash-probe': components.crashCheck,
    get 'quorum-check'() {
      return components.strictMode!.quorumCheck
    },
    get 'reach-check'() {
      return components.strictMode!.reachCheck
    },
    get 'move-up'() {
      return components.strictMode!.moveUp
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
  }
}
