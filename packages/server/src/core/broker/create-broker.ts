/** Builds sessions, accounts, ACLs, delivery, presence and placement on top of replication. */
import type { ServerStatus } from '@jwp/protocol'
import { Clients } from './clients.js'
import type { ReplicationHost } from '../replication/host.js'
import { AccountChanges } from './operators/account-changes.js'
import { Amendments } from './accounts/amendments.js'
import { AuditTrail } from './accounts/audit-trail.js'
import { Directory } from './accounts/directory.js'
import { MemberRights } from './accounts/member-rights.js'
import { ProvisionalAccounts } from './accounts/provisional-accounts.js'
import { ClientActions } from './operators/client-actions.js'
import { Users } from './operators/users.js'
import { AccessChanges } from './acl/access-changes.js'
import { OwnRules } from './acl/own-rules.js'
import { Permissions } from './acl/permissions.js'
import { PresenceRights } from './delivery/presence-rights.js'
import { ReadingRights } from './acl/reading-rights.js'
import { FanOut } from './delivery/fan-out.js'
import { Gaps } from './delivery/gaps.js'
import { ControlEvents } from './delivery/control-events.js'
import { Replays } from './delivery/replays.js'
import { StreamTruncation } from './delivery/stream-truncation.js'
import { StreamReader } from './delivery/stream-reader.js'
import { StreamWriter } from './delivery/stream-writer.js'
import { Streams } from './delivery/streams.js'
import { TopicReaders } from './sessions/topic-readers.js'
import { createGroups } from './groups/create-groups.js'
import { Groups } from './groups/groups.js'
import { createHistory } from './history/create-history.js'
import { DroppedBacklogs } from './history/loss/dropped-backlogs.js'
import { Reader, type ReadRequest } from './history/reading/reader.js'
import { Pages } from './delivery/pages.js'
import { Housekeeping } from './housekeeping.js'
import { Queries } from './monitoring/queries.js'
import { Tracing } from './monitoring/tracing.js'
import { LossLedger } from './common/loss-ledger.js'
import { MessageCodec } from './common/message-codec.js'
import { PeerMessages } from './peer-messages.js'
import { Isolation } from './mqtt-sessions/isolation.js'
import { PersistentSessions } from './mqtt-sessions/persistent-sessions.js'
import { SessionDeadlines } from './mqtt-sessions/session-deadlines.js'
import { OperationBatcher } from './mqtt-sessions/operation-batcher.js'
import { operationsShape, type Operation } from './mqtt-sessions/rows.js'
import { Shutdown } from './placement/shutdown.js'
import { AbsentDevices } from './durable/absent-devices.js'
import { DurableCursors } from './durable/durable-cursors.js'
import { ForgottenDevices } from './durable/forgotten-devices.js'
import { Logouts } from './presence/logouts.js'
import { MembershipSweep } from './presence/membership-sweep.js'
import { Moves } from './presence/moves.js'
import { PresenceTracker } from './presence/presence-tracker.js'
import { Presence } from './presence/presence.js'
import { Acknowledgements } from './publishing/acknowledgements.js'
import { Backpressure } from './publishing/backpressure.js'
import { ClientsTopic } from './publishing/clients-topic.js'
import { EventsTopic } from './publishing/events-topic.js'
import { MessageNumbers } from './publishing/message-numbers.js'
import { Publishing } from './publishing/publishing.js'
import { ConnectionLog } from './sessions/connection-log.js'
import { ConnectionUsage } from './sessions/connection-usage.js'
import { heapCosts } from './quotas/heap-costs.js'
import { LogMemory } from './quotas/log-memory.js'
import { IdleConnections } from './sessions/idle-connections.js'
import { ExpiredPublishers } from './sessions/expired-publishers.js'
import { PublisherOwners } from './sessions/publisher-owners.js'
import { createQuotas, watchQuotas } from './quotas/quotas.js'
import { Removals } from './operators/removals.js'
import { Conditions } from './retention/conditions.js'
import { Policies } from './retention/policies.js'
import { Purges } from './retention/purges.js'
import { RetainedClears } from './retention/retained-clears.js'
import { RetainedExpiry } from './retention/retained-expiry.js'
import { RetainedMerge } from './retention/retained-merge.js'
import { RetentionChanges } from './retention/retention-changes.js'
import { MemberRows } from './rooms/member-rows.js'
import { RecentLeaves } from './rooms/recent-leaves.js'
import { RoomMembers } from './rooms/room-members.js'
import { roomResets } from './rooms/room-resets.js'
import { LoginGate } from './screening/login-gate.js'
import { Screening } from './screening/screening.js'
import { Decisions } from './sessions/decisions.js'
import { LoginEnds } from './sessions/login-ends.js'
import { ReadFlow } from './sessions/read-flow.js'
import { SessionCursors } from './sessions/session-cursors.js'
import type { SessionListener } from './common/session-listener.js'
import { Sessions } from './sessions/sessions.js'
import { SilentClients } from './delivery/silent-clients.js'
import { Takeovers } from './sessions/takeovers.js'
import { ClientWindows } from './delivery/client-windows.js'
import { DurableSubscriptions } from './durable/durable-subscriptions.js'
import { Retained } from './retention/retained.js'
import { Subscribing } from './delivery/subscribing.js'
import { BrokerTables } from './tables.js'
import type { ClientOutput } from './common/client-outbox.js'
import type { CommonParts } from './common/parts.js'
import type { BrokerEffect } from './effects.js'
import type { HistoryStore } from './history/storage/store.js'
import { createLogins, type Logins } from './logins/create-logins.js'
import { createPlacement, type Placement } from './placement/create-placement.js'
import type { LogProjection } from '../replication/services.js'

export type Broker = ReturnType<typeof createBroker>

/** @param historyStore undefined: the history stays in memory */
export function createBroker(
  given: Omit<CommonParts, 'codec' | 'lossLedger'> & {
    readonly outbox: ClientOutput<BrokerEffect>
    readonly ownEntries: LogProjection
  },
  historyStore: HistoryStore | undefined,
  status: () => ServerStatus,
) {
  const below = { ...given, codec: new MessageCodec(given.platform), lossLedger: new LossLedger(given) }
  const { self, options, platform, time, turnChanges, outbox, ownEntries, clusterLevel } = below

  const amendments = new Amendments({ platform })
  const auditTrail = new AuditTrail({ platform })
  const directory: Directory = new Directory({
    platform,
    amendments,
    clusterLevel,
    onRegistered: (outcome) => registration.applied(outcome),
  })
  const presence: Presence = new Presence({
    ...below,
    directory,
    onLogin: (server) => sweep.heardOf(server),
    onGone: (server) => {
      if (server === self.publisher) tracker.wasForgotten()
      roomMembers.serverGone(server)
    },
    onMoving: (recipient, from) => moves.now(recipient, from),
    onAway: (device, since) => absentDevices.now(device, since),
    onFreed: () => tracker.wasForgotten(),
    onAnnouncedTruncated: () => streamTruncation.presenceTruncated(),
  })
  const permissions = new Permissions({ platform, isOpen: options.limits.access === 'open' })
  const purges = new Purges({ platform })
  const policies = new Policies({ ...below, purges })
  const clears = new RetainedClears({ clusterLevel })
  const persistent = new PersistentSessions({ ...below, onConnected: (server) => sweep.heardOf(server) })
  const groups: Groups = new Groups({ ...below, persistent, onJoined: (server) => sweep.heardOf(server) })
  const memberRows = new MemberRows((server) => sweep.heardOf(server))
  const recentLeaves = new RecentLeaves({ clusterLevel })
  const retained = new Retained({
    recentLeaves,
    persistent,
    platform,
    purges,
    clears,
    clusterLevel,
    memberRows,
  })
  const sessions: Sessions = new Sessions({
    ...below,
    get listeners() {
      return sessionListeners
    },
  })
  const tables = {
    persistent,
    groups,
    amendments,
    auditTrail,
    directory,
    presence,
    forgottenDevices: new ForgottenDevices({ ...below, directory, presence }),
    permissions,
    policies,
    purges,
    clears,
    retained,
  }
  const past = createHistory({ ...below, ...tables, historyStore })
  const expiredPublishers = new ExpiredPublishers({ ...below, sessions })
  const connectionUsage = new ConnectionUsage()
  const publisherOwners: PublisherOwners = new PublisherOwners({
    ...below,
    sessions,
    quota: () => quotas.publishers,
  })
  const logMemory = new LogMemory({ ...below, ...past, copying: [presence, groups] })
  const clusterMemoryBytes = (): number => loads.quotaMemoryBytes
  const quotas = createQuotas({
    ...below,
    ...tables,
    ...past,
    connectionUsage,
    publisherOwners,
    clusterMemoryBytes,
  })
  const readFlow: ReadFlow = new ReadFlow({ outbox, onResumed: (client) => silence.heard(client) })
  const decisions: Decisions = new Decisions({ time, readFlow })
  const stores = {
    ...{ ...below, ...tables, ...past, sessions, quotas, connectionUsage, logMemory, readFlow, decisions },
    connectionLog: new ConnectionLog(below),
    cursors: new SessionCursors({ ...below, quotas, sessions }),
    takeovers: new Takeovers({ ...below, sessions }),
    loginEnds: new LoginEnds({ ...below, sessions }),
    topicReaders: new TopicReaders(
      (client, filter, sign) => connectionUsage.add(client, sign * heapCosts.filter(filter)),
      (topic) => past.logTopics.named(topic),
    ),
  }
  const { connectionLog, cursors, takeovers, loginEnds } = stores

  // Rights and durable subscriptions
  const ownRules = new OwnRules(stores)
  const clientWindows = new ClientWindows()
  const streams = new Streams({ time, clientWindows })
  const durableSubscriptions = new DurableSubscriptions(stores)
  const durableCursors = new DurableCursors(stores)
  const tracker = new PresenceTracker({ ...stores, durableCursors, streams })
  const readingRights = new ReadingRights({ ...stores, ownRules })
  const readerNeeds = { ...stores, readingRights }
  const base = {
    ...{ ...stores, ownRules, clientWindows, streams, durableSubscriptions, durableCursors, tracker },
    sessionOperations: new OperationBatcher<Operation>(stores, 'session', operationsShape),
    readingRights,
    openReader: (request: ReadRequest) => new Reader(readerNeeds, request),
    memberRights: new MemberRights(stores),
    provisional: new ProvisionalAccounts(),
    isolation: new Isolation(stores),
  }
  const owned = [presence, persistent, groups, memberRows]
  const sweep: MembershipSweep = new MembershipSweep({
    ...base,
    presence: {
      ownerServers: () => new Set(owned.flatMap((table) => [...table.ownerServers()])),
      isOwnerServer: (server) => owned.some((table) => table.isOwnerServer(server)),
    },
  })
  const moves = new Moves(base)
  const droppedBacklogs = new DroppedBacklogs(base)
  const absentDevices: AbsentDevices = new AbsentDevices({ ...base, droppedBacklogs })

  // Delivery and publishing
  const writer = new StreamWriter(base)
  const control = new ControlEvents({ ...base, writer })
  const gaps = new Gaps(base)
  const streamTruncation = new StreamTruncation(base)
  const reader = new StreamReader({
    ...{ ...base, writer, control, gaps },
    onAccessChanged: (clients, index) => subscribing.accessChanged(clients, index),
  })
  const replays = new Replays(base)
  const pages = new Pages(base)
  const presenceRights = new PresenceRights(base)
  const fanOut = new FanOut({ ...base, replays, reader, control })
  const subscribing: Subscribing = new Subscribing({ ...base, replays })
  const silence = new SilentClients(base)
  const tracing = new Tracing(base)
  const work = createGroups(base)
  const { members, consumers, dispatcher } = work
  const acknowledgements = new Acknowledgements(base)
  const numbers = new MessageNumbers({ ...base, acknowledgements })
  const backpressure = new Backpressure(base)
  const publishing = new Publishing({ ...base, numbers, backpressure })
  const eventsTopic: EventsTopic = new EventsTopic(base)
  const clientsTopic = new ClientsTopic(base)
  presence.onConnection = persistent.onConnection = (change) =>
    clientsTopic.changed(connectionLog.changed(change))
  const roomMembers: RoomMembers = new RoomMembers({ ...base, memberRows })
  const [beforeRetained, afterRetained] = roomResets({ ...base, memberRows })

  // Moving a group member would repeat its jobs.
  const placement: Placement = createPlacement(base, ({ id }) => members.has(id))
  const { loads, capacity, balance, serverList, provisioning, drainTargets, draining, idleEnd } = placement
  const served = {
    ...base,
    ...placement,
    ...work,
    acknowledgements,
    backpressure,
    publishing,
    subscribing,
    presenceRights,
    pages,
    roomMembers,
    expiredPublishers,
    silence,
  }
  const logins: Logins = createLogins(served)
  const { registration, tickets, dismissals, catchingUp, loginFlood } = logins
  const all = { ...served, ...logins }
  const logouts = new Logouts(base)
  const sessionDeadlines = new SessionDeadlines({ ...all, droppedBacklogs })
  const clients = new Clients({ ...all, logouts, loginGate: new LoginGate(all) })
  const accessChanges = new AccessChanges(base)
  const retentionChanges = new RetentionChanges({ ...base, droppedBacklogs })
  const retainedExpiry = new RetainedExpiry(base)
  const accountChanges = new AccountChanges(all)
  /** The adapter and the tracker must read a client's offset before its stream is removed. */
  const sessionListeners: readonly SessionListener[] = [
    outbox,
    connectionLog,
    connectionUsage,
    serverList,
    tracker,
    capacity,
    decisions,
    readFlow,
    streams,
    replays,
    pages,
    members,
    consumers,
    roomMembers,
    subscribing,
    durableSubscriptions,
    clientWindows,
    acknowledgements,
    presenceRights,
    ownRules,
    loginEnds,
    // Delivery can close connections too, which requires a full turn.
    { clientLeft: () => turnChanges.note() },
  ]

  const screening = new Screening(base)
  const host: ReplicationHost = {
    publishers: {
      isLocal: (publisher) => sessions.isLocal(publisher),
      all: () => sessions.publishers(),
      backpressured: () => readFlow.countOf('too-fast'),
      held: (range) => acknowledgements.held(range),
      logged: (publisher, n, index) => acknowledgements.logged(publisher, n, index),
      stable: (index) => acknowledgements.everywhere(index),
      ownEntriesLost: () => tracker.wasForgotten(),
      arrived: (run, from) => tracing.arrived(run, from),
    },
    tables: new BrokerTables({
      ...base,
      clientsTopic,
      publisherOwners,
      expiredPublishers,
      recentLeaves,
      registration,
      accountChanges,
      retentionChanges,
      ...screening.guard({ accessChanges, retainedMerge: new RetainedMerge(base) }),
    }),
    logMemory,
    conditions: options.strict && new Conditions(base),
    publisherQuota: publisherOwners.pressure,
    expiredPublishers,
    screening,
    archiver: past.archiver,
    cursors,
    stamps: takeovers,
    messages: new PeerMessages({ ...all, sweep, status }),
    linkOwners: { offer: balance, 'capacity-request': capacity, refuge: drainTargets },
    shutdown: new Shutdown(all),
    treeListeners: { first: takeovers, beforeLog: [sweep, roomMembers], afterLog: [loads, past.copier] },
    logFollower: tracing,
    // Clients learn of a truncation before the tables change under them. The tracker follows this server's own entries:
    // when a snapshot has a login and its end, it must know that the login was logged before it repeats it.
    projections: [
      streamTruncation,
      reader,
      {
        truncateTo: (end) => outbox.adapter?.truncateTo(end),
        restart: ({ common }) => outbox.adapter?.truncateTo(common),
      },
      expiredPublishers,
      sessions,
      publisherOwners,
      persistent,
      groups,
      amendments,
      directory,
      auditTrail,
      permissions,
      presenceRights,
      clusterLevel,
      policies,
      purges,
      beforeRetained,
      retained,
      afterRetained,
      clears,
      recentLeaves,
      past.logTopics,
      past.archiver,
      past.remoteReads,
      replays,
      registration,
      dismissals,
      { apply: (entry, index) => sessionDeadlines.applied(entry, index) },
      tables.forgottenDevices,
      presence,
      clientsTopic,
      acknowledgements,
      ownEntries,
      tracker,
      takeovers,
      roomMembers,
      tickets,
      logMemory,
    ],
  }
  return {
    host,
    housekeeping: new Housekeeping({ ...all, eventsTopic, clientsTopic, sweep }),
    timed: [
      silence,
      loginEnds,
      decisions,
      catchingUp,
      loginFlood,
      tickets,
      serverList,
      balance,
      capacity,
      loads,
      cursors,
      sweep,
      tracker,
      moves,
      absentDevices,
      fanOut,
      draining,
      provisioning,
      idleEnd,
      past.archiver,
      past.copier,
      past.remoteReads,
      pages,
      watchQuotas(quotas, time),
      publisherOwners,
      logouts,
      new IdleConnections(base),
      sessionDeadlines,
      retainedExpiry,
      roomMembers.gracePeriods,
      work.groupReports,
      members,
      dispatcher,
      below.lossLedger,
    ],
    /** Components whose deadlines a traffic-only turn can change. */
    timedByTraffic: [
      publisherOwners,
      tracker,
      fanOut,
      sessionDeadlines,
      retainedExpiry,
      members,
      dispatcher,
      past.remoteReads,
      below.lossLedger,
    ],
    /** What the server's inputs, turns and status need. */
    parts: {
      ...{ ...all, clients, accessChanges, accountChanges, retentionChanges },
      ...{ gaps, writer, fanOut, replays, tracing, eventsTopic, absentDevices },
      removals: new Removals(base),
      clientActions: new ClientActions(all),
      queries: new Queries(all),
      users: new Users(all),
      messageNumbers: numbers,
      publisherOwners,
    },
  }
}
