/** Builds sessions, accounts, ACLs, delivery, presence and placement on top of replication. */
import type { ServerStatus } from '@jwp/protocol'
import { Clients } from './clients.js'
import type { Replication } from '../replication/create-replication.js'
import type { ReplicationHost } from '../replication/host.js'
import type { Shared } from '../shared.js'
import { AccountChanges } from './accounts/account-changes.js'
import { Amendments } from './accounts/amendments.js'
import { AuditTrail } from './accounts/audit-trail.js'
import { Authentication } from './accounts/authentication.js'
import { Barrier } from './accounts/barrier.js'
import { Directory } from './accounts/directory.js'
import { Dismissals } from './accounts/dismissals.js'
import { Jobs } from './accounts/jobs.js'
import { LoginFlood } from './accounts/login-flood.js'
import { LoginGuard } from './accounts/login-guard.js'
import { LoginRenewal } from './accounts/login-renewal.js'
import { Login } from './accounts/login.js'
import { MemberRights } from './accounts/member-rights.js'
import { NumberedSessions } from './accounts/numbered-sessions.js'
import { ExternalAccounts } from './accounts/external-accounts.js'
import { ProvisionalAccounts } from './accounts/provisional-accounts.js'
import { Registration } from './accounts/registration.js'
import { SecretChange } from './accounts/secret-change.js'
import { Tickets } from './accounts/tickets.js'
import { Users } from './accounts/users.js'
import { Welcome } from './accounts/welcome.js'
import { AccessChanges } from './acl/access-changes.js'
import { OwnRules } from './acl/own-rules.js'
import { Permissions } from './acl/permissions.js'
import { PresenceRights } from './acl/presence-rights.js'
import { ReadingRights } from './acl/reading-rights.js'
import { FanOut } from './delivery/fan-out.js'
import { Gaps } from './delivery/gaps.js'
import { ControlEvents } from './delivery/control-events.js'
import { Replays } from './delivery/replays.js'
import { StreamCuts } from './delivery/stream-cuts.js'
import { StreamReader } from './delivery/stream-reader.js'
import { StreamWriter } from './delivery/stream-writer.js'
import { Streams } from './delivery/streams.js'
import { TopicReaders } from './delivery/topic-readers.js'
import { createGroups } from './groups/create-groups.js'
import { Groups } from './groups/groups.js'
import { createHistory } from './history/create-history.js'
import { Pages } from './history/pages.js'
import { Housekeeping } from './housekeeping.js'
import { Tracing } from './monitoring/tracing.js'
import { MessageCodec } from './message-codec.js'
import { PeerMessages } from './peer-messages.js'
import { PersistentSessions } from './persistent/persistent-sessions.js'
import { SessionDeadlines } from './persistent/session-deadlines.js'
import { SessionJournal } from './persistent/session-journal.js'
import { Balance } from './placement/balance.js'
import { Capacity } from './placement/capacity.js'
import { Draining } from './placement/draining.js'
import { IdleEnd } from './placement/idle-end.js'
import { Loads } from './placement/loads.js'
import { Movable } from './placement/movable.js'
import { Provisioning } from './placement/provisioning.js'
import { DrainTargets } from './placement/drain-targets.js'
import { Shutdown } from './placement/shutdown.js'
import { StartPermits } from './placement/start-permits.js'
import { AbsentDevices } from './presence/absent-devices.js'
import { DurableCursors } from './presence/durable-cursors.js'
import { MembershipSweep } from './presence/membership-sweep.js'
import { Moves } from './presence/moves.js'
import { PresenceTracker } from './presence/presence-tracker.js'
import { Presence } from './presence/presence.js'
import { Acknowledgements } from './publishing/acknowledgements.js'
import { Backpressure } from './publishing/backpressure.js'
import { EventsTopic } from './publishing/events-topic.js'
import { MessageChecks } from './publishing/message-checks.js'
import { MessageNumbers } from './publishing/message-numbers.js'
import { Publishing } from './publishing/publishing.js'
import { ConnectionUsage } from './quotas/connection-usage.js'
import { heapCosts } from './quotas/heap-costs.js'
import { LogMemory } from './quotas/log-memory.js'
import { IdleConnections } from './quotas/idle-connections.js'
import { PublisherOwners } from './quotas/publisher-owners.js'
import { createQuotas, watchQuotas } from './quotas/quotas.js'
import { Removals } from './quotas/removals.js'
import { Policies } from './retention/policies.js'
import { Purges } from './retention/purges.js'
import { RetainedClears } from './retention/retained-clears.js'
import { RetainedMerge } from './retention/retained-merge.js'
import { RetentionChanges } from './retention/retention-changes.js'
import { LoginGate } from './screening/login-gate.js'
import { Screening } from './screening/screening.js'
import { CatchingUp } from './sessions/catching-up.js'
import { Decisions } from './sessions/decisions.js'
import { LoginEnds } from './sessions/login-ends.js'
import { ReadFlow } from './sessions/read-flow.js'
import { ServerList } from './sessions/server-list.js'
import { SessionCursors } from './sessions/session-cursors.js'
import type { SessionListener } from './sessions/session-listener.js'
import { Sessions } from './sessions/sessions.js'
import { SilentClients } from './sessions/silent-clients.js'
import { Takeovers } from './sessions/takeovers.js'
import { ClientWindows } from './subscriptions/client-windows.js'
import { DurableSubscriptions } from './subscriptions/durable-subscriptions.js'
import { Retained } from './subscriptions/retained.js'
import { Subscribing } from './subscriptions/subscribing.js'
import { BrokerTables } from './tables.js'

export type Broker = ReturnType<typeof createBroker>

export function createBroker(shared: Shared, services: Replication['services'], status: () => ServerStatus) {
  const below = { ...shared, ...services, codec: new MessageCodec(shared.platform) }
  const { self, options, platform, time, news, outbox, role, ownEntries, networkLevel, snapshotInstall } =
    below

  const amendments = new Amendments({ platform })
  const auditTrail = new AuditTrail({ platform })
  const directory: Directory = new Directory({
    platform,
    amendments,
    onRegistered: (outcome) => registration.applied(outcome),
  })
  const presence: Presence = new Presence({
    ...below,
    directory,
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
  const purges = new Purges({ platform })
  const policies = new Policies({ platform, time, purges })
  const clears = new RetainedClears({ networkLevel })
  const persistent = new PersistentSessions({ ...below, onConnected: (home) => sweep.heardOf(home) })
  const groups: Groups = new Groups({ ...below, persistent, onJoined: (home) => sweep.heardOf(home) })
  const retained = new Retained({ persistent, platform, purges, clears })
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
    permissions,
    policies,
    purges,
    clears,
    retained,
  }
  const past = createHistory({ ...below, ...tables })
  const connectionUsage = new ConnectionUsage()
  const publisherOwners = new PublisherOwners({ ...below, sessions })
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
  const base = { ...below, ...tables, ...past, sessions, quotas, connectionUsage, logMemory }

  // Sessions, subscriptions and delivery
  const cursors = new SessionCursors(base)
  const readFlow: ReadFlow = new ReadFlow({ outbox, onResumed: (client) => silence.heard(client) })
  const decisions: Decisions = new Decisions({ time, readFlow })
  const topicReaders = new TopicReaders((client, filter, sign) =>
    connectionUsage.add(client, sign * heapCosts.filter(filter)),
  )
  const clientWindows = new ClientWindows()
  const ownRules = new OwnRules(base)
  const loginEnds = new LoginEnds(base)
  const readingRights = new ReadingRights({ ...base, ownRules })
  const streams = new Streams({ time, clientWindows })
  const writer = new StreamWriter({ ...base, clientWindows })
  const control = new ControlEvents({ ...base, writer })
  const gaps = new Gaps(base)
  const streamCuts = new StreamCuts({ ...base, streams })
  const reader = new StreamReader({
    ...base,
    streams,
    writer,
    control,
    gaps,
    topicReaders,
    readingRights,
    onAccessChanged: (clients, index) => subscribing.accessChanged(clients, index),
  })
  const replays = new Replays({ ...base, clientWindows, streams, readingRights })
  const pages = new Pages({ ...base, streams, readingRights })
  const presenceRights = new PresenceRights({ ...base, streams, readingRights })
  const fanOut = new FanOut({ ...base, streams, replays, reader, control })
  const durableSubscriptions = new DurableSubscriptions({ ...base, readFlow })
  const subscribing: Subscribing = new Subscribing({
    ...base,
    durableSubscriptions,
    topicReaders,
    streams,
    replays,
    readFlow,
  })
  const acknowledgements = new Acknowledgements({ ...base, streams })
  const silence = new SilentClients({ ...base, streams, readFlow })
  const durableCursors = new DurableCursors({ ...base, readFlow })
  const tracker = new PresenceTracker({ ...base, durableCursors, streams })
  const moves = new Moves(base)
  const absentDevices = new AbsentDevices(base)
  const serverList = new ServerList({ ...base, streams })
  const takeovers = new Takeovers(base)
  const tracing = new Tracing({ ...base, streams, topicReaders, readingRights })
  const sweep: MembershipSweep = new MembershipSweep({
    ...base,
    tracker,
    presence: {
      homes: () => new Set([...presence.homes(), ...persistent.homes(), ...groups.homes()]),
      isHome: (server) => presence.isHome(server) || persistent.isHome(server) || groups.isHome(server),
    },
  })
  const sessionJournal = new SessionJournal(base)
  const sessionDeadlines = new SessionDeadlines({ ...base, sessionJournal })
  const work = createGroups({ ...base, readingRights, streams, readFlow })
  const { members, consumers, dispatcher, groupJournal } = work

  // Placement
  const loads: Loads = new Loads({
    ...base,
    livingClients: () => capacity.livingCount,
    clientLimit: () => capacity.limit,
    expectedCount: () => balance.expectedCount,
    isSnapshotDue: () => snapshotInstall.isWaiting,
  })
  const capacity: Capacity = new Capacity({
    ...base,
    decisions,
    loads,
    onPlaced: (client) => balance.placed(client),
    onClosed: () => provisioning.close(),
    startAnother: () => provisioning.ask(),
  })
  const movable = new Movable({ ...base, decisions, readFlow, streams })
  const balance = new Balance({
    ...base,
    loads,
    capacity,
    // Moving a group member would repeat its jobs.
    movable: { canMove: (client) => !members.has(client.id) && movable.canMove(client) },
  })
  const startPermits = new StartPermits({ ...base, loads })
  const provisioning = new Provisioning({ ...base, startPermits, capacity, loads })
  const drainTargets = new DrainTargets({ ...base, loads, serverList })
  const draining: Draining = new Draining({ ...base, movable, drainTargets })
  const idleEnd = new IdleEnd({ ...base, capacity, loads, provisioning })

  // Accounts and logins
  const provisional = new ProvisionalAccounts()
  const loginFlood = new LoginFlood({ ...base, provisional })
  const loginGuard = new LoginGuard({ ...base, provisional, decisions })
  const jobs = new Jobs(outbox)
  const barrier = new Barrier(base)
  const tickets = new Tickets(base)
  const authentication = new Authentication({ ...base, provisional, loginFlood, barrier, jobs, tickets })
  const memberRights = new MemberRights(base)
  const dismissals = new Dismissals({ ...base, memberRights, tracker })
  const catchingUp = new CatchingUp({ ...base, loads, decisions })
  const registration = new Registration({ ...base, provisional, loginGuard, decisions, jobs, dismissals })
  const numbered = new NumberedSessions({ ...base, takeovers, acknowledgements })
  const welcome = new Welcome({
    ...base,
    cursors,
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
    presenceRights,
    ownRules,
    loginEnds,
  })
  const outsideAccounts = new ExternalAccounts({ ...base, memberRights, registration, jobs })
  const login = new Login({
    ...base,
    loginGuard,
    authentication,
    tickets,
    loads,
    outsideAccounts,
    decisions,
    capacity,
    numbered,
    tracker,
    catchingUp,
    memberRights,
    provisional,
    registration,
    welcome,
    streams,
  })
  const loginRenewal = new LoginRenewal({
    ...base,
    outsideAccounts,
    loginGuard,
    loginEnds,
    ownRules,
    subscribing,
    streams,
  })

  // Publishing and operators
  const messageChecks = new MessageChecks(base)
  const numbers = new MessageNumbers({ ...base, acknowledgements })
  const backpressure = new Backpressure({ ...base, readFlow })
  const publishing = new Publishing({ ...base, numbers, messageChecks, readFlow, streams, backpressure })
  const eventsTopic: EventsTopic = new EventsTopic(base)
  const accessChanges = new AccessChanges(base)
  const retentionChanges = new RetentionChanges(base)
  const accountChanges = new AccountChanges({ ...base, jobs, registration })
  const secretChange = new SecretChange({ ...base, loginGuard, decisions, jobs, tickets })
  const clients = new Clients({
    ...base,
    backpressure,
    loginGate: new LoginGate({ ...base, loads, catchingUp, decisions }),
    durableCursors,
    decisions,
    silence,
    capacity,
    login,
    registration,
    publishing,
    streams,
    loginRenewal,
    secretChange,
    tracker,
    cursors,
    subscribing,
    pages,
    consumers,
    clientWindows,
    readFlow,
  })
  const users = new Users({ ...base, streams })
  /** The adapter and the tracker must read a client's offset before its stream is removed. */
  const sessionListeners: readonly SessionListener[] = [
    { clientLeft: (client, departure) => outbox.adapter?.clientLeft(client, departure) },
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
    subscribing,
    durableSubscriptions,
    clientWindows,
    acknowledgements,
    presenceRights,
    ownRules,
    loginEnds,
    // Delivery can close connections too, which requires a full turn.
    { clientLeft: () => news.note() },
  ]

  const screening = new Screening({ ...base, memberRights })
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
      registration,
      accountChanges,
      retentionChanges,
      ...screening.guard({ accessChanges, retainedMerge: new RetainedMerge(base) }),
    }),
    logMemory,
    publisherQuota: publisherOwners.pressureOn(quotas.publishers),
    screening,
    archiver: past.archiver,
    cursors,
    stamps: takeovers,
    messages: new PeerMessages({
      sweep,
      startPermits,
      loads,
      loginFlood,
      balance,
      status,
      copier: past.copier,
    }),
    linkOwners: { offer: balance, 'capacity-request': capacity, refuge: drainTargets },
    shutdown: new Shutdown({
      sessionJournal,
      groupJournal,
      sessions,
      capacity,
      drainTargets,
      tracker,
      outbox,
    }),
    treeListeners: { first: takeovers, beforeLog: sweep, afterLog: [loads, past.copier] },
    logFollower: tracing,
    // Clients learn of a truncation before the tables change under them. The tracker follows this server's own entries:
    // when a snapshot has a login and its end, it must know that the login was logged before it repeats it.
    projections: [
      streamCuts,
      {
        truncateTo: (end) => outbox.adapter?.truncateTo(end),
        restart: ({ common }) => outbox.adapter?.truncateTo(common),
      },
      sessions,
      publisherOwners,
      persistent,
      groups,
      amendments,
      directory,
      auditTrail,
      permissions,
      presenceRights,
      networkLevel,
      policies,
      purges,
      retained,
      clears,
      past.logTopics,
      past.archiver,
      replays,
      registration,
      dismissals,
      presence,
      acknowledgements,
      ownEntries,
      tracker,
      takeovers,
      tickets,
      logMemory,
    ],
  }
  return {
    host,
    housekeeping: new Housekeeping({
      role,
      provisioning,
      capacity,
      takeovers,
      eventsTopic,
      serverList,
      balance,
      draining,
      loads,
      sweep,
      idleEnd,
      copier: past.copier,
      pages,
    }),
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
      pages,
      watchQuotas(quotas, time),
      new IdleConnections({ ...base, decisions, readFlow }),
      sessionDeadlines,
      members,
      dispatcher,
    ],
    /** Components whose deadlines a traffic-only turn can change. */
    timedByTraffic: [tracker, fanOut, members, dispatcher],
    /** What the server's inputs, turns and status need. */
    parts: {
      ...tables,
      ...past,
      ...work,
      sessions,
      quotas,
      connectionUsage,
      removals: new Removals(base),
      clients,
      jobs,
      accessChanges,
      accountChanges,
      retentionChanges,
      users,
      streams,
      gaps,
      readFlow,
      serverList,
      balance,
      capacity,
      provisioning,
      draining,
      writer,
      topicReaders,
      tracing,
      loads,
      tracker,
      fanOut,
      acknowledgements,
      backpressure,
      catchingUp,
      eventsTopic,
      messageNumbers: numbers,
      messageChecks,
      codec: below.codec,
      readingRights,
      sessionJournal,
    },
  }
}
