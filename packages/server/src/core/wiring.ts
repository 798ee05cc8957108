/**
 * The pieces of one server, and what each knows of others: this is the only file that sees all of them. A piece gets just
 * what its constructor names. Pieces stand in the order in which they build on each other; what would lead back up is
 * an event or a question that is answered here.
 *
 * What has to follow each change of the tree, of the log, of a client's connection or of the time is named here, too, in
 * lists: each is walked in its order.
 */
import { Random, serverId, type Platform } from '@jwp/protocol'
import { AccessChanges } from './broker/acl/access-changes.js'
import { AccountChanges } from './broker/accounts/account-changes.js'
import { Authentication } from './broker/accounts/authentication.js'
import { Barrier } from './broker/accounts/barrier.js'
import { Dismissals } from './broker/accounts/dismissals.js'
import { Jobs } from './broker/accounts/jobs.js'
import { LoginFlood } from './broker/accounts/login-flood.js'
import { LoginGuard } from './broker/accounts/login-guard.js'
import { LoginRenewal } from './broker/accounts/login-renewal.js'
import { Login } from './broker/accounts/login.js'
import { MemberRights } from './broker/accounts/member-rights.js'
import { OutsideAccounts } from './broker/accounts/outside-accounts.js'
import { NumberedSessions } from './broker/accounts/numbered-sessions.js'
import { ProvisionalAccounts } from './broker/accounts/provisional-accounts.js'
import { Registration } from './broker/accounts/registration.js'
import { SecretChange } from './broker/accounts/secret-change.js'
import { Welcome } from './broker/accounts/welcome.js'
import { Chores } from './broker/housekeeping.js'
import { Acknowledgements } from './broker/publishing/acknowledgements.js'
import { CatchingUp } from './broker/sessions/catching-up.js'
import { ClientRouter } from './protocols/json-lines/client-router.js'
import { Decisions } from './broker/sessions/decisions.js'
import { DurableSubscriptions } from './broker/subscriptions/durable-subscriptions.js'
import { LoginEnds } from './broker/sessions/login-ends.js'
import { EventsTopic } from './broker/publishing/events-topic.js'
import { MessageChecks } from './broker/publishing/message-checks.js'
import { MessageNumbers } from './broker/publishing/message-numbers.js'
import { OwnRules } from './broker/acl/own-rules.js'
import { Publishing } from './broker/publishing/publishing.js'
import { ReadFlow } from './broker/sessions/read-flow.js'
import { ServerList } from './broker/sessions/server-list.js'
import type { SessionListener } from './broker/sessions/session-listener.js'
import { Sessions } from './broker/sessions/sessions.js'
import { SilentClients } from './broker/sessions/silent-clients.js'
import { Subscribing } from './broker/subscriptions/subscribing.js'
import { Takeovers } from './broker/sessions/takeovers.js'
import { ClientWindows } from './broker/subscriptions/client-windows.js'
import { FanOut } from './broker/delivery/fan-out.js'
import { Gaps } from './broker/delivery/gaps.js'
import { LogWords } from './broker/delivery/log-words.js'
import { Replays } from './broker/delivery/replays.js'
import { ReadingRights } from './broker/acl/reading-rights.js'
import { StreamCuts } from './broker/delivery/stream-cuts.js'
import { StreamReader } from './broker/delivery/stream-reader.js'
import { StreamWriter } from './broker/delivery/stream-writer.js'
import { Streams } from './broker/delivery/streams.js'
import { TopicReaders } from './broker/delivery/topic-readers.js'
import { BatchReceipts } from './replication/log/batch-receipts.js'
import { Calendar } from './replication/log/wall-clock.js'
import { ClockChoice } from './replication/log/clock-choice.js'
import { Commit } from './replication/log/commit.js'
import { Downlink } from './replication/log/downlink.js'
import { InSyncChildren } from './replication/log/in-sync-children.js'
import { LevelChanges } from './replication/log/level-changes.js'
import { LevelGate } from './replication/log/level-gate.js'
import { LevelGuard } from './replication/log/level-guard.js'
import { LogFollowers } from './replication/log/log-follower.js'
import { LogIntake } from './replication/log/log-intake.js'
import { Log } from './replication/log/log.js'
import { OutboundQueue } from './replication/log/outbound-queue.js'
import { OwnEntries } from './replication/log/own-entries.js'
import { Retention } from './replication/log/retention.js'
import { Sequencer } from './replication/log/sequencer.js'
import { SessionExpiry } from './replication/log/session-expiry.js'
import { SnapshotInstall } from './replication/log/snapshot-install.js'
import { StabilityDemand } from './replication/log/stability-demand.js'
import { StableIndex } from './replication/log/stable-index.js'
import { Truncation } from './replication/log/truncation.js'
import { Uplink } from './replication/log/uplink.js'
import { LimitsInForce } from './live-limits.js'
import type { ServerOptions } from './options.js'
import { Outbox } from './outbox.js'
import { Balance } from './broker/placement/balance.js'
import { Capacity } from './broker/placement/capacity.js'
import { Draining } from './broker/placement/draining.js'
import { IdleEnd } from './broker/placement/idle-end.js'
import { Loads } from './broker/placement/loads.js'
import { Movable } from './broker/placement/movable.js'
import { Provisioning } from './broker/placement/provisioning.js'
import { Refuge } from './broker/placement/refuge.js'
import { StartPermits } from './broker/placement/start-permits.js'
import { AbsentDevices } from './broker/presence/absent-devices.js'
import { DurableCursors } from './broker/presence/durable-cursors.js'
import { Moves } from './broker/presence/moves.js'
import { PresenceTracker } from './broker/presence/presence-tracker.js'
import { Amendments } from './broker/accounts/amendments.js'
import { AuditTrail } from './broker/accounts/audit-trail.js'
import { Directory } from './broker/accounts/directory.js'
import { NetworkLevel } from './replication/log/network-level.js'
import { Permissions } from './broker/acl/permissions.js'
import { LogProjections } from './replication/log/log-projection.js'
import { Presence } from './broker/presence/presence.js'
import { Retained } from './broker/subscriptions/retained.js'
import { Self } from './self.js'
import { Start } from './start.js'
import { statusOf, type StatusNeeds } from './status.js'
import { Persistence } from './replication/storage/persistence.js'
import { SessionCursors } from './broker/sessions/session-cursors.js'
import { AloneCheck } from './replication/tree/alone-check.js'
import { Attachment } from './replication/tree/attachment.js'
import { ChildLinks } from './replication/tree/child-links.js'
import { Children } from './replication/tree/children.js'
import { Deadpool } from './replication/tree/deadpool.js'
import { ForeignServers } from './replication/tree/foreign-servers.js'
import { Founding } from './replication/tree/founding.js'
import { HandingOn } from './replication/tree/handing-on.js'
import { JoinQuestion } from './replication/tree/join-question.js'
import { JoinRequests } from './replication/tree/join-requests.js'
import { Leaving } from './replication/tree/leaving.js'
import { LastSearch } from './replication/tree/last-search.js'
import { LinkRouter } from './replication/tree/link-router.js'
import { LinkTable } from './replication/tree/link-table.js'
import { Liveness } from './replication/tree/liveness.js'
import { MembershipSweep } from './broker/presence/membership-sweep.js'
import { Membership } from './replication/tree/membership.js'
import { Merging } from './replication/tree/merging.js'
import { NamedParent } from './replication/tree/named-parent.js'
import { ParentLink } from './replication/tree/parent-link.js'
import { ParentSearch } from './replication/tree/parent-search.js'
import { PollWindows } from './replication/tree/poll-windows.js'
import { NeighbourMessages } from './replication/tree/neighbour-messages.js'
import { OwnPosition } from './replication/tree/position.js'
import { RetryBudget } from './replication/tree/retry-budget.js'
import { RoleKeeper } from './replication/tree/role.js'
import { SpokenLevels } from './replication/tree/spoken-levels.js'
import { Terms } from './replication/tree/terms.js'
import { Timers } from './replication/tree/timers.js'
import { Topology } from './replication/tree/topology.js'
import { TreeListeners } from './replication/tree/tree-listener.js'
import { UnknownPeers } from './replication/tree/unknown-peers.js'
import { Turn } from './turn.js'
import { TurnNews } from './turn-news.js'
import { Users } from './broker/accounts/users.js'
import { Tracing } from './broker/monitoring/tracing.js'

export type Wiring = ReturnType<typeof wire>

export function wire(given: ServerOptions, platform: Platform) {
  // What was restored lives in the log after this, and must be able to leave memory with it.
  const limitsInForce = new LimitsInForce(given.disk === undefined ? given : { ...given, disk: {} })
  const { options } = limitsInForce
  const random = new Random(given.seed)
  const outbox = new Outbox((event) => {
    news.note()
    eventsTopic.noted(event)
  })
  const self = new Self(serverId(given.self.name, given.incarnation), given.self)
  const time = { nowMs: 0 }
  const news = new TurnNews()

  // The lists

  /** A piece that stands further up has to find the tree as those further down have left it. */
  const treeListeners: TreeListeners = new TreeListeners(() => [
    spokenLevels,
    levelGuard,
    takeovers,
    deadpool,
    merging,
    topology,
    sequencer,
    inSync,
    aloneCheck,
    snapshotInstall,
    truncation,
    expiry,
    sweep,
    intake,
    downlink,
    uplink,
    receipts,
    stable,
    membership,
    loads,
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
    tracing,
  ])
  /**
   * Clients learn of the truncation before the tables change under them; own entries come when all that is done. The
   * tracker stands after them: of a snapshot that has the login of a user and then its end, it says the login again,
   * and it must know by then that the first one was logged.
   */
  const projections: LogProjections = new LogProjections(() => [
    streamCuts,
    sessions,
    amendments,
    directory,
    auditTrail,
    permissions,
    networkLevel,
    retained,
    replays,
    registration,
    dismissals,
    presence,
    acknowledgements,
    ownEntries,
    tracker,
    takeovers,
  ])

  // Where we hang in the tree

  const role = new RoleKeeper()
  const terms = new Terms()
  const lastSearch = new LastSearch({ time, role })
  const links: LinkTable = new LinkTable({ outbox, time, onGone: (link) => loginFlood.linkLost(link) })
  const children = new Children({ options, self, links, outbox, listeners: treeListeners })
  const deadpool = new Deadpool({ options, self, children, outbox })
  const timers = new Timers({ options, random, links, deadpool, children })
  const retry = new RetryBudget({ time, timers, deadpool })
  const liveness: Liveness = new Liveness({
    ...{ time, options, links, outbox, news },
    appliedFor: (peer) => (peer.purpose === 'parent' ? stable.appliedBelow() : stable.index),
  })
  const foreign = new ForeignServers()
  const otherNetworks = new ForeignServers()
  const clocks = new ClockChoice(given.clock)

  // The log

  const log = new Log(platform)
  const queue = new OutboundQueue()
  const position = new OwnPosition({ log, self })
  const calendar = new Calendar({ self, time, log, outbox })
  const aloneCheck = new AloneCheck({ time, timers, role, children, deadpool, links })
  const inSync: InSyncChildren = new InSyncChildren({
    ...{ time, options, role },
    sentTo: (link) => downlink.sentTo(link),
    isDraining: (link) => children.isDraining(link),
    onHeirsChanged: () => topology.announce(),
  })
  const topology: Topology = new Topology({
    ...{ self, links, children, deadpool, role, terms, clocks },
    ownHeirs: () => inSync.heirs(),
    resumedStamp: () => takeovers.stampForChildren(),
  })
  const commit: Commit = new Commit({
    ...{ log, role, children, inSync, news },
    alone: aloneCheck,
    storedIndex: () => persistence.storedIndex,
  })
  const truncation = new Truncation({ log, commit, queue, followers: logFollowers, projections, outbox })
  const ownEntries: OwnEntries = new OwnEntries({
    ...{ self, log, platform, random },
    publish: (run) => uplink.publish(run),
    onForgotten: () => tracker.wasForgotten(),
  })

  // What is a function of the log

  const amendments = new Amendments({ platform })
  const auditTrail = new AuditTrail({ platform })
  const directory: Directory = new Directory({
    ...{ platform, amendments },
    onRegistered: (outcome) => registration.applied(outcome),
  })
  const presence: Presence = new Presence({
    ...{ log, directory, platform },
    onLogin: (home) => sweep.heardOf(home),
    onGone: (home) => {
      if (home === self.publisher) tracker.wasForgotten()
    },
    onMoving: (recipient, from) => moves.now(recipient, from),
    onAway: (device, since) => absentDevices.now(device, since),
    onFreed: () => tracker.wasForgotten(),
    onAnnouncedWasCut: () => streamCuts.presenceWasCut(),
  })
  const permissions = new Permissions({ platform, isOpen: options.limits.access === 'open' })
  const networkLevel = new NetworkLevel({ platform })
  const spokenLevels = new SpokenLevels({ self, options, role, children, networkLevel })
  const retained = new Retained()
  const sessions: Sessions = new Sessions({
    ...{ platform, outbox },
    get listeners() {
      return sessionListeners
    },
  })
  const cursors = new SessionCursors({ time, options, log, sessions })
  const persistence: Persistence = new Persistence({
    ...{ time, news, options, role, log, queue, commit, terms, directory, presence },
    ...{ amendments, auditTrail, permissions, retained, networkLevel, projections, cursors, outbox },
    spokenLevels,
    followers: logFollowers,
    onFailed: (info) => leaving.begin({ exitCode: 1, info: `left the network gracefully: ${info}` }),
  })
  const expiry = new SessionExpiry({
    ...{ self, time, options, role, log, queue, sessions, ownEntries, cursors, platform },
  })

  // Clients

  const readFlow: ReadFlow = new ReadFlow({ outbox, onResumed: (client) => silence.heard(client) })
  const decisions: Decisions = new Decisions({
    ...{ time, readFlow },
    onLine: (client, line) => clientRouter.handle(client, line),
  })
  const stable: StableIndex = new StableIndex({
    commit,
    agreedUpTo: () => snapshotInstall.agreedUpTo,
    onMoved: (index) => acknowledgements.everywhere(index),
  })
  const demand = new StabilityDemand()
  const topicReaders = new TopicReaders()
  const clientWindows = new ClientWindows()
  const ownRules = new OwnRules()
  const loginEnds = new LoginEnds({ time, outbox, sessions })
  const readingRights = new ReadingRights({ permissions, ownRules, sessions })
  const streams = new Streams({ time, clientWindows })
  const writer = new StreamWriter({ outbox, clientWindows, platform })
  const words = new LogWords({ time, log, presence, writer, platform })
  const gaps = new Gaps({ log, sessions, words, outbox })
  const streamCuts = new StreamCuts({ streams, log, outbox })
  const reader = new StreamReader({
    ...{ log, streams, writer, words, gaps, sessions, topicReaders, readingRights, platform },
    onAccessChanged: (clients, index) => subscribing.accessChanged(clients, index),
  })
  const replays = new Replays({
    ...{ log, retained, directory, permissions, sessions, clientWindows, streams, platform, outbox },
  })
  const fanOut = new FanOut({ time, options, commit, streams, replays, reader, words })
  const durableSubscriptions = new DurableSubscriptions({
    ...{ presence, log, ownEntries, sessions, readFlow, platform },
  })
  const subscribing: Subscribing = new Subscribing({
    ...{ durableSubscriptions, topicReaders, streams, log, permissions, retained, replays },
    ...{ sessions, readFlow, platform, outbox },
  })
  const acknowledgements = new Acknowledgements({ log, commit, stable, sessions, streams, outbox })
  const silence = new SilentClients({ time, options, sessions, streams, readFlow, outbox })
  const levelGate = new LevelGate({
    options,
    role,
    log,
    commit,
    networkLevel,
    spokenLevels,
    ownEntries,
    platform,
  })
  const durableCursors = new DurableCursors({ presence, log, levelGate, ownEntries, readFlow, platform })
  const tracker = new PresenceTracker({
    durableCursors,
    ...{ self, time, options, log, deadpool, presence, ownEntries, streams, platform },
  })
  const moves = new Moves({ time, options, role, ownEntries, platform })
  const absentDevices = new AbsentDevices({
    ...{ self, time, role, options, log, ownEntries, platform },
  })
  const serverList = new ServerList({ self, time, options, deadpool, children, sessions, streams, outbox })
  const takeovers = new Takeovers({ self, log, calendar, sessions, ownEntries, platform, outbox })

  const tracing = new Tracing({
    ...{ time, role, log, commit, streams, topicReaders, readingRights, platform, outbox },
  })

  // The log on its way

  const sequencer = new Sequencer({
    ...{ time, timers, role, log, queue, calendar, clocks, expiry, persistence, outbox },
    demand,
  })
  const receipts = new BatchReceipts({ time, links, persistence })
  const levelGuard: LevelGuard = new LevelGuard({
    ...{ children, links, networkLevel, platform },
    leaveParent: (why) => attachment.leaveParent(why),
  })
  const uplink = new Uplink({
    ...{ queue, log, calendar, children, links, role, sequencer, sessions, acknowledgements, receipts },
    ...{ demand, options, levelGuard, tracing },
  })
  const downlink = new Downlink({
    ...{ log, commit, role, links, receipts, inSync, directory, presence, stable, demand, options },
    ...{ amendments, auditTrail, permissions, retained, networkLevel, levelGuard },
  })
  const intake: LogIntake = new LogIntake({
    ...{ log, queue, commit, truncation, uplink, expiry, calendar, terms, role, links, persistence },
    ...{ stable, demand, outbox },
    onLogBegins: () => snapshotInstall.logBegins(),
  })
  const snapshotInstall: SnapshotInstall = new SnapshotInstall({
    ...{ self, log, queue, truncation, projections, persistence, intake, uplink, children, deadpool },
    ...{ sessions, acknowledgements, directory, amendments, permissions, ownEntries, outbox },
    followers: logFollowers,
    onDisplaced: (account) => registration.enterAgain(account),
    onMissing: (change) => accountChanges.sayAgain(change),
    onRulesReplaced: (before) => accessChanges.keep(before),
  })
  const retention = new Retention({
    ...{ time, options, log, commit, stable, downlink, presence, projections, persistence },
    slowedPublishers: () => readFlow.countOf('too-fast'),
  })
  const membership = new Membership({
    time,
    news,
    timers,
    options,
    self,
    role,
    children,
    deadpool,
    links,
    stable,
    demand,
    commit,
    onDrainingChanged: () => topology.announce(),
    spokenLevels,
  })
  const sweep = new MembershipSweep({
    ...{ self, time, options, role, children, links, presence, tracker, ownEntries, log, platform, outbox },
  })

  // Where clients go

  const loads: Loads = new Loads({
    ...{ self, time, options, role, children, links, commit },
    livingClients: () => capacity.livingCount,
    clientLimit: () => capacity.limit,
    expectedCount: () => balance.expectedCount,
    isSnapshotDue: () => snapshotInstall.isWaiting,
  })
  const capacity: Capacity = new Capacity({
    ...{ time, options, random, links, deadpool, retry, sessions, decisions, outbox, loads },
    onPlaced: (client) => balance.placed(client),
    onClosed: () => provisioning.close(),
    startAnother: () => provisioning.ask(),
  })
  const movable = new Movable({ sessions, decisions, readFlow, streams, commit })
  const balance = new Balance({
    ...{ time, options, random, role, links, deadpool, retry, loads, capacity, sessions, movable, outbox },
  })
  const startPermits = new StartPermits({ time, options, role, links, children, loads })
  const provisioning = new Provisioning({ time, options, role, outbox, startPermits, capacity, loads })
  const refuge = new Refuge({ time, timers, options, self, links, loads, serverList })
  const leaving = new Leaving({
    ...{ time, options, role, log, queue, sequencer, commit, uplink, downlink, children, deadpool, links },
    ...{ sessions, capacity, refuge, tracker, outbox },
  })
  const draining: Draining = new Draining({
    ...{ time, role, children, sessions, movable, refuge, membership, outbox },
    handingOn: { advance: () => handingOn.advance() },
  })
  const idleEnd = new IdleEnd({
    ...{ time, options, random, role, children, log, capacity, loads, provisioning, leaving, outbox },
  })

  // Who may come in

  const provisional = new ProvisionalAccounts()
  const loginFlood = new LoginFlood({
    ...{ time, options, role, children, links, directory, amendments, provisional },
  })
  const loginGuard = new LoginGuard({ time, options, directory, provisional, decisions })
  const jobs = new Jobs(outbox)
  const barrier = new Barrier({ time, options, ownEntries })
  const authentication = new Authentication({
    ...{ directory, provisional, loginFlood, barrier, jobs, levelGate },
  })
  const memberRights = new MemberRights({ directory, amendments })
  const dismissals = new Dismissals({ self, amendments, memberRights, sessions, tracker, outbox })
  const catchingUp = new CatchingUp({ time, timers, role, log, commit, loads, decisions })
  const registration = new Registration({
    ...{ time, options, directory, provisional, loginGuard, decisions, jobs, ownEntries, sessions, queue },
    ...{ amendments, dismissals, platform, outbox },
  })
  const numbered = new NumberedSessions({ platform, sessions, takeovers, acknowledgements })
  const welcome = new Welcome({
    ...{
      self,
      log,
      commit,
      directory,
      cursors,
      presence,
      tracker,
      acknowledgements,
      subscribing,
      durableSubscriptions,
      clientWindows,
      streams,
      numbered,
      decisions,
      serverList,
      balance,
    },
    ...{ ownRules, loginEnds, outbox },
  })
  const outsideAccounts = new OutsideAccounts({ time, options, directory, memberRights, registration, jobs })
  const login = new Login({
    ...{
      time,
      options,
      loginGuard,
      authentication,
      outsideAccounts,
      decisions,
      capacity,
      numbered,
      tracker,
      catchingUp,
    },
    ...{
      directory,
      memberRights,
      provisional,
      registration,
      presence,
      queue,
      welcome,
      streams,
      sessions,
      log,
      outbox,
    },
  })
  const loginRenewal = new LoginRenewal({
    ...{ outsideAccounts, loginGuard, loginEnds, ownRules, subscribing, sessions, streams, outbox },
  })
  const messageChecks = new MessageChecks({ permissions, retained, options })
  const numbers = new MessageNumbers({ log, queue, acknowledgements, uplink, demand })
  const publishing = new Publishing({
    ...{ options, log, queue, numbers, messageChecks, ownEntries, persistence, sessions, decisions },
    ...{ readFlow, streams, commit, tracker, capacity, platform, outbox },
  })
  const eventsTopic: EventsTopic = new EventsTopic({ self, role, permissions, ownEntries, platform })
  const accessChanges = new AccessChanges({ permissions, ownEntries, platform, outbox })
  const levelChanges = new LevelChanges({
    ...{ time, options, role, children, networkLevel, spokenLevels, ownEntries, platform, outbox },
  })
  const accountChanges = new AccountChanges({
    ...{ options, directory, amendments, presence, levelGate, jobs, ownEntries, platform, outbox },
  })
  const secretChange = new SecretChange({
    ...{ time, options, loginGuard, decisions, jobs, amendments, levelGate, ownEntries, platform, outbox },
  })
  const clientRouter = new ClientRouter({
    durableCursors,
    ...{ time, sessions, decisions, silence, capacity, login, registration, jobs, publishing, streams, log },
    ...{ loginRenewal, secretChange, tracker, cursors, subscribing, clientWindows, readFlow, outbox, news },
  })
  /** How far a client had been served is asked for before its stream is gone. */
  const sessionListeners: readonly SessionListener[] = [
    serverList,
    tracker,
    capacity,
    decisions,
    readFlow,
    streams,
    replays,
    subscribing,
    durableSubscriptions,
    clientWindows,
    acknowledgements,
    ownRules,
    loginEnds,
    // Deliveries end connections, too.
    { clientLeft: () => news.note() },
  ]

  // The way into a tree

  const question = new JoinQuestion({ self, log, children, role, spokenLevels })
  const founding = new Founding({ self, time, role, terms, log, listeners: treeListeners, outbox })
  const named = new NamedParent({ time, options, timers, deadpool, outbox })
  const windows = new PollWindows({ time, timers, retry, links })
  const search: ParentSearch = new ParentSearch({
    ...{ self, time, random, options, timers, retry, windows, role, position, log, links, deadpool, named },
    ...{ question, founding, spokenLevels, outbox },
    onAccepted: (link, answer) => attachment.accepted(link, answer),
  })
  const merging: Merging = new Merging({
    ...{ self, time, timers, retry, role, log, children, deadpool, foreign, otherNetworks, question, links },
    ...{ spokenLevels, outbox },
    onAccepted: (link, answer) => attachment.accepted(link, answer),
  })
  const joinRequests = new JoinRequests({
    ...{ self, time, options, role, terms, position, log, links, children, deadpool, topology, clocks },
    ...{ merging, otherNetworks, spokenLevels, networkLevel, outbox },
    listeners: treeListeners,
    logEnd: () => downlink.end,
    stableIndex: () => stable.index,
    resumedStamp: () => takeovers.stampForChildren(),
    isSnapshotDue: () => snapshotInstall.isWaiting,
  })
  const attachment = new Attachment({
    ...{ self, time, role, terms, log, links, deadpool, clocks, topology, search, joinRequests, takeovers },
    ...{ spokenLevels, outbox },
    listeners: treeListeners,
    onMergeLost: (link) => merging.lost(link),
  })

  const handingOn: HandingOn = new HandingOn({
    ...{ time, options, role, children, deadpool, links, inSync, log, commit, membership, merging },
    ...{ attachment, outbox },
  })

  // Links

  const status: StatusNeeds = {
    ...{ self, role, log, commit, stable, queue, children, inSync, deadpool, topology, directory, presence },
    ...{ amendments, loads, capacity, sessions, sequencer, clocks, calendar, permissions, links, lastSearch },
    ...{ spokenLevels, networkLevel, tracker },
  }
  const neighbours = new NeighbourMessages({ liveness, membership, loads, loginFlood })
  const linkRouter = new LinkRouter({
    ...{ time, links, retry, liveness, foreign, outbox, news },
    owners: {
      unknown: new UnknownPeers({
        ...{ self, role, links, joinRequests, merging },
        onOffer: (link, message) => balance.offered(link, message),
        status: () => statusOf(status),
      }),
      child: new ChildLinks({
        ...{ neighbours, children, joinRequests, membership, sweep, uplink, commit, startPermits },
      }),
      parent: new ParentLink({
        ...{ neighbours, attachment, joinRequests, membership, sweep, intake, uplink, startPermits, outbox },
        snapshots: snapshotInstall,
      }),
      inquiry: search,
      merge: merging,
      probe: merging,
      'liveness-probe': aloneCheck,
      offer: balance,
      'capacity-request': capacity,
      refuge,
    },
  })

  const turn = new Turn({
    ...{ time, news, linkRouter, log, queue, sequencer, commit, uplink, intake, downlink, retention },
    ...{ projections, persistence, membership, leaving, fanOut, acknowledgements, publishing, catchingUp },
    tracing,
    chores: new Chores({
      ...{ role, provisioning, capacity, takeovers, eventsTopic, serverList },
      ...{ balance, draining, loads, sweep, idleEnd },
    }),
    timedByTraffic: [sequencer, receipts, persistence, commit, retention, membership, tracker, fanOut],
    timed: [
      search,
      merging,
      joinRequests,
      sequencer,
      receipts,
      persistence,
      commit,
      silence,
      loginEnds,
      decisions,
      catchingUp,
      loginFlood,
      retention,
      membership,
      serverList,
      balance,
      capacity,
      loads,
      expiry,
      cursors,
      sweep,
      tracker,
      moves,
      absentDevices,
      levelChanges,
      fanOut,
      leaving,
      draining,
      provisioning,
      idleEnd,
    ],
  })
  const users = new Users({ log, commit, sessions, streams, directory, amendments, presence, options })
  const start = new Start({ options, log, deadpool, search, founding, turn, outbox })

  persistence.restore(given.disk?.restored)
  return {
    ...{
      ...status,
      time,
      news,
      outbox,
      links,
      liveness,
      linkRouter,
      search,
      leaving,
      persistence,
      turn,
      start,
    },
    ...{
      clientRouter,
      accessChanges,
      levelChanges,
      users,
      auditTrail,
      accountChanges,
      streams,
      gaps,
      readFlow,
      serverList,
      balance,
      capacity,
      provisioning,
      retained,
      options,
      draining,
      limitsInForce,
    },
    ...{ writer, topicReaders, retention, tracing, messageNumbers: numbers },
  }
}
