/** Builds the broker's state: the replicated tables, the history, and what it tracks for each connection. */
import type { LogProjection } from '../replication/services.js'
import { Amendments } from './accounts/amendments.js'
import { AuditTrail } from './accounts/audit-trail.js'
import { Directory } from './accounts/directory.js'
import { MemberRights } from './accounts/member-rights.js'
import { ProvisionalAccounts } from './accounts/provisional-accounts.js'
import { Gatekeeper } from './acl/gatekeeper.js'
import { OwnRules } from './acl/own-rules.js'
import { Permissions } from './acl/permissions.js'
import { ReadingRights } from './acl/reading-rights.js'
import { Barrier } from './common/barrier.js'
import type { ClientOutput } from './common/client-outbox.js'
import { LossLedger } from './common/loss-ledger.js'
import { MessageCodec } from './common/message-codec.js'
import type { CommonParts } from './common/parts.js'
import type { SessionListener } from './common/session-listener.js'
import { ClientWindows } from './delivery/client-windows.js'
import type { SilentClients } from './delivery/silent-clients.js'
import type { StreamTruncation } from './delivery/stream-truncation.js'
import { Streams } from './delivery/streams.js'
import type { AbsentDevices } from './durable/absent-devices.js'
import { DurableCursors } from './durable/durable-cursors.js'
import { DurableSubscriptions } from './durable/durable-subscriptions.js'
import { ForgottenDevices } from './durable/forgotten-devices.js'
import type { BrokerEffect } from './effects.js'
import { Groups } from './groups/groups.js'
import { createHistory, type HistoryDisk } from './history/create-history.js'
import { Reader, type ReadRequest } from './history/reading/reader.js'
import type { Registration } from './logins/registration.js'
import { EarlierWills } from './mqtt-sessions/earlier-wills.js'
import { Isolation } from './mqtt-sessions/isolation.js'
import { OperationBatcher } from './mqtt-sessions/operation-batcher.js'
import { PersistentSessions } from './mqtt-sessions/persistent-sessions.js'
import { operationsShape, type Operation } from './mqtt-sessions/rows.js'
import type { Loads } from './placement/loads.js'
import type { MembershipSweep } from './presence/membership-sweep.js'
import type { Moves } from './presence/moves.js'
import { PresenceTracker } from './presence/presence-tracker.js'
import { Presence } from './presence/presence.js'
import { heapCosts } from './quotas/heap-costs.js'
import { LogMemory } from './quotas/log-memory.js'
import { createQuotas } from './quotas/quotas.js'
import { Policies } from './retention/policies.js'
import { Purges } from './retention/purges.js'
import { RetainedClears } from './retention/retained-clears.js'
import { Retained } from './retention/retained.js'
import { MemberRows } from './rooms/member-rows.js'
import { RecentLeaves } from './rooms/recent-leaves.js'
import type { RoomMembers } from './rooms/room-members.js'
import { ConnectionLog } from './sessions/connection-log.js'
import { ConnectionUsage } from './sessions/connection-usage.js'
import { Decisions } from './sessions/decisions.js'
import { ExpiredPublishers } from './sessions/expired-publishers.js'
import { LoginExpiry } from './sessions/login-expiry.js'
import { PublisherOwners } from './sessions/publisher-owners.js'
import { ReadFlow } from './sessions/read-flow.js'
import { SessionCursors } from './sessions/session-cursors.js'
import { Sessions } from './sessions/sessions.js'
import { Takeovers } from './sessions/takeovers.js'
import { TopicReaders } from './sessions/topic-readers.js'

export type BrokerNeeds = Omit<CommonParts, 'codec' | 'lossLedger'> & {
  readonly outbox: ClientOutput<BrokerEffect>
  readonly ownEntries: LogProjection
}

/** Components that are built after those that call them. None is available during construction. */
export interface LaterComponents {
  absentDevices(): AbsentDevices
  loads(): Loads
  moves(): Moves
  registration(): Registration
  roomMembers(): RoomMembers
  sessionListeners(): readonly SessionListener[]
  silence(): SilentClients
  streamTruncation(): StreamTruncation
  sweep(): MembershipSweep
  tracker(): PresenceTracker
}

export type BrokerState = ReturnType<typeof createState>
type Common = BrokerNeeds & Pick<CommonParts, 'codec' | 'lossLedger'>
type StoredState = Common & ReturnType<typeof createTables> & ReturnType<typeof createHistory>
type SessionState = StoredState & ReturnType<typeof createSessions>

export function createState(
  needs: BrokerNeeds,
  historyDisk: HistoryDisk | undefined,
  later: LaterComponents,
) {
  const common = { ...needs, codec: new MessageCodec(needs.platform), lossLedger: new LossLedger(needs) }
  const tables = createTables(common, later)
  const history = createHistory({ ...common, ...tables, historyDisk })
  const storedState = { ...common, ...tables, ...history }
  const sessionState = { ...storedState, ...createSessions(storedState, later) }
  return { ...sessionState, ...createSubscriberState(sessionState, later) }
}

/** The projections that every server derives from the log. */
function createTables(common: Common, later: LaterComponents) {
  const { self, options, platform, clusterLevel } = common
  const amendments = new Amendments({ platform })
  const auditTrail = new AuditTrail({ platform })
  const directory: Directory = new Directory({
    platform,
    amendments,
    clusterLevel,
    onRegistered: (outcome) => later.registration().applied(outcome),
  })
  const presence: Presence = new Presence({
    ...common,
    directory,
    onLogin: (server) => later.sweep().heardOf(server),
    onGone: (server) => {
      if (server === self.publisher) later.tracker().wasForgotten()
      later.roomMembers().serverGone(server)
    },
    onMoving: (recipient, from) => later.moves().now(recipient, from),
    onAway: (device, since) => later.absentDevices().now(device, since),
    onFreed: () => later.tracker().wasForgotten(),
    onAnnouncedTruncated: () => later.streamTruncation().presenceTruncated(),
  })
  const permissions = new Permissions({ platform, isOpen: options.limits.access !== 'closed' })
  const purges = new Purges({ platform })
  const policies = new Policies({ ...common, purges })
  const clears = new RetainedClears({ clusterLevel })
  const persistent = new PersistentSessions({
    ...common,
    onConnected: (server) => later.sweep().heardOf(server),
  })
  const groups: Groups = new Groups({
    ...common,
    persistent,
    onJoined: (server) => later.sweep().heardOf(server),
  })
  const memberRows = new MemberRows((server) => later.sweep().heardOf(server))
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
  return {
    persistent,
    groups,
    amendments,
    auditTrail,
    directory,
    presence,
    forgottenDevices: new ForgottenDevices({ ...common, directory, presence }),
    permissions,
    policies,
    purges,
    clears,
    retained,
    memberRows,
    recentLeaves,
  }
}

/** This server's connections, with their quotas and flow control. */
function createSessions(stored: StoredState, later: LaterComponents) {
  const { outbox, time, presence, groups, logTopics } = stored
  const sessions: Sessions = new Sessions({
    ...stored,
    get listeners() {
      return later.sessionListeners()
    },
  })
  const expiredPublishers = new ExpiredPublishers({ ...stored, sessions })
  const connectionUsage = new ConnectionUsage()
  const publisherOwners: PublisherOwners = new PublisherOwners({
    ...stored,
    sessions,
    quota: () => quotas.publishers,
  })
  const logMemory = new LogMemory({ ...stored, copying: [presence, groups] })
  const clusterMemoryBytes = (): number => later.loads().quotaMemoryBytes
  const quotas = createQuotas({ ...stored, connectionUsage, publisherOwners, clusterMemoryBytes })
  const readFlow: ReadFlow = new ReadFlow({ outbox, onResumed: (client) => later.silence().heard(client) })
  const decisions: Decisions = new Decisions({ time, readFlow })
  return {
    sessions,
    quotas,
    connectionUsage,
    logMemory,
    readFlow,
    decisions,
    expiredPublishers,
    publisherOwners,
    barrier: new Barrier(stored),
    connectionLog: new ConnectionLog(stored),
    cursors: new SessionCursors({ ...stored, quotas, sessions }),
    takeovers: new Takeovers({ ...stored, sessions }),
    loginEnds: new LoginExpiry({ ...stored, sessions }),
    topicReaders: new TopicReaders(
      (client, filter, sign) => connectionUsage.add(client, sign * heapCosts.filter(filter)),
      logTopics.matchOf,
    ),
  }
}

/** What each subscriber may read, and how far it has read. */
function createSubscriberState(state: SessionState, later: LaterComponents) {
  const ownRules = new OwnRules(state)
  const clientWindows = new ClientWindows()
  const streams = new Streams({ time: state.time, clientWindows })
  const durableSubscriptions = new DurableSubscriptions({
    ...state,
    makeRoom: (...request) => later.absentDevices().giveWay(...request),
  })
  const durableCursors = new DurableCursors(state)
  const tracker = new PresenceTracker({ ...state, durableCursors, streams })
  const readingRights = new ReadingRights({ ...state, ownRules })
  const readerNeeds = { ...state, readingRights }
  const isolation = new Isolation(state)
  return {
    ownRules,
    clientWindows,
    streams,
    durableSubscriptions,
    durableCursors,
    tracker,
    sessionOperations: new OperationBatcher<Operation>(state, 'session', operationsShape),
    readingRights,
    openReader: (request: ReadRequest) => new Reader(readerNeeds, request),
    gatekeeper: new Gatekeeper(state),
    memberRights: new MemberRights(state),
    provisional: new ProvisionalAccounts(),
    isolation,
    earlierWills: new EarlierWills({ ...state, isolation }),
  }
}
