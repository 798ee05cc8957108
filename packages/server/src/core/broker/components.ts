/**
 * The broker's components. Each is given this whole object, but sees only what its `Needs` type declares. A constructor
 * may use only the components before it.
 */
import type { Shared } from '../base/shared.js'
import { withFields } from '../base/with-fields.js'
import type { LogProjection, ReplicationServices } from '../replication/services.js'
import { Amendments } from './accounts/amendments.js'
import { AuditTrail } from './accounts/audit-trail.js'
import { Directory } from './accounts/directory.js'
import { MemberRights } from './accounts/member-rights.js'
import { ProvisionalAccounts } from './accounts/provisional-accounts.js'
import { AccessChanges } from './acl/access-changes.js'
import { Gatekeeper } from './acl/gatekeeper.js'
import { OwnRules } from './acl/own-rules.js'
import { Permissions } from './acl/permissions.js'
import { ReadingRights } from './acl/reading-rights.js'
import { SettingChanges } from './acl/setting-changes.js'
import { Clients } from './clients.js'
import { Barrier } from './common/barrier.js'
import type { ClientOutput } from './common/client-outbox.js'
import { LossLedger } from './common/loss-ledger.js'
import { MessageCodec } from './common/message-codec.js'
import type { SessionListener } from './common/session-listener.js'
import { ClientWindows } from './delivery/client-windows.js'
import { ControlEvents } from './delivery/control-events.js'
import { FanOut } from './delivery/fan-out.js'
import { Gaps } from './delivery/gaps.js'
import { Pages } from './delivery/pages.js'
import { PresenceRights } from './delivery/presence-rights.js'
import { Replays } from './delivery/replays.js'
import { SilentClients } from './delivery/silent-clients.js'
import { StreamReader } from './delivery/stream-reader.js'
import { StreamTruncation } from './delivery/stream-truncation.js'
import { StreamWriter } from './delivery/stream-writer.js'
import { Streams } from './delivery/streams.js'
import { Subscribing } from './delivery/subscribing.js'
import { AbsentDevices } from './durable/absent-devices.js'
import { DurableCursors } from './durable/durable-cursors.js'
import { DurableSubscriptions } from './durable/durable-subscriptions.js'
import { ForgottenDevices } from './durable/forgotten-devices.js'
import type { BrokerEffect } from './effects.js'
import { Consumers } from './groups/consumers.js'
import { Dispatcher } from './groups/dispatcher.js'
import { FinishedJobs } from './groups/finished-jobs.js'
import { GroupChanges } from './groups/group-changes.js'
import { GroupReports } from './groups/group-reports.js'
import { Groups } from './groups/groups.js'
import { Members } from './groups/members.js'
import { operationsShape as groupOperationsShape, type Operation as GroupOperation } from './groups/rows.js'
import { HistoryComponents, type HistoryDisk } from './history/components.js'
import type { Copier } from './history/copying/copier.js'
import type { RemoteReads } from './history/copying/remote-reads.js'
import { DroppedBacklogs } from './history/dropped-backlogs.js'
import type { DroppedPublishers } from './history/gaps/dropped-publishers.js'
import type { Losses } from './history/gaps/losses.js'
import { Reader, type OpenReader } from './history/reading/reader.js'
import type { History } from './history/scanning/history.js'
import type { MessageCounts } from './history/scanning/message-counts.js'
import type { LogTopics } from './history/storage/log-topics.js'
import type { StoredHistory } from './history/storage/stored-history.js'
import type { HistoryWriter } from './history/writing/history-writer.js'
import { Authentication } from './logins/authentication.js'
import { CatchingUp } from './logins/catching-up.js'
import { Dismissals } from './logins/dismissals.js'
import { ExternalAccounts } from './logins/external-accounts.js'
import { Jobs } from './logins/jobs.js'
import { LoginFlood } from './logins/login-flood.js'
import { LoginGuard } from './logins/login-guard.js'
import { LoginQueue } from './logins/login-queue.js'
import { LoginRenewal } from './logins/login-renewal.js'
import { Login } from './logins/login.js'
import { NumberedSessions } from './logins/numbered-sessions.js'
import { Registration } from './logins/registration.js'
import { SecretChange } from './logins/secret-change.js'
import { SessionAdmission } from './logins/session-admission.js'
import { Tickets } from './logins/tickets.js'
import { Welcome } from './logins/welcome.js'
import { Queries } from './monitoring/queries.js'
import { Tracing } from './monitoring/tracing.js'
import { EarlierWills } from './mqtt-sessions/earlier-wills.js'
import { Isolation } from './mqtt-sessions/isolation.js'
import { OperationBatcher } from './mqtt-sessions/operation-batcher.js'
import { PersistentSessions } from './mqtt-sessions/persistent-sessions.js'
import { ProgressMerge } from './mqtt-sessions/progress-merge.js'
import {
  operationsShape as sessionOperationsShape,
  type Operation as SessionOperation,
} from './mqtt-sessions/rows.js'
import { SessionDeadlines } from './mqtt-sessions/session-deadlines.js'
import { AccountAdditions } from './operators/account-additions.js'
import { AccountChanges } from './operators/account-changes.js'
import { ClientActions } from './operators/client-actions.js'
import { Removals } from './operators/removals.js'
import { Users } from './operators/users.js'
import { Balance } from './placement/balance.js'
import { Capacity } from './placement/capacity.js'
import { DrainTargets } from './placement/drain-targets.js'
import { Draining } from './placement/draining.js'
import { IdleShutdown } from './placement/idle-shutdown.js'
import { Loads } from './placement/loads.js'
import { Movable } from './placement/movable.js'
import { OutageDisconnects } from './placement/outage-disconnects.js'
import { Provisioning } from './placement/provisioning.js'
import { ServerList } from './placement/server-list.js'
import { StartPermits } from './placement/start-permits.js'
import { Logouts } from './presence/logouts.js'
import { MembershipSweep, type OwnerTable } from './presence/membership-sweep.js'
import { Moves } from './presence/moves.js'
import { PresenceTracker } from './presence/presence-tracker.js'
import { Presence } from './presence/presence.js'
import { Acknowledgements } from './publishing/acknowledgements.js'
import { Backpressure } from './publishing/backpressure.js'
import { ClientsTopic } from './publishing/clients-topic.js'
import { EventsTopic } from './publishing/events-topic.js'
import { MessageNumbers } from './publishing/message-numbers.js'
import { Publishing } from './publishing/publishing.js'
import { heapCosts } from './quotas/heap-costs.js'
import { LogMemory } from './quotas/log-memory.js'
import { createQuotas, type Quotas } from './quotas/quotas.js'
import { Policies } from './retention/policies.js'
import { Purges } from './retention/purges.js'
import { RetainedClears } from './retention/retained-clears.js'
import { RetainedExpiry } from './retention/retained-expiry.js'
import { RetainedMerge } from './retention/retained-merge.js'
import { Retained } from './retention/retained.js'
import { RetentionChanges } from './retention/retention-changes.js'
import { MemberRows } from './rooms/member-rows.js'
import { RecentLeaves } from './rooms/recent-leaves.js'
import { RoomMembers } from './rooms/room-members.js'
import { createRoomResets, type RoomResets } from './rooms/room-resets.js'
import { LoginGate } from './screening/login-gate.js'
import { MergeScreen } from './screening/merge-screen.js'
import { Screening } from './screening/screening.js'
import { ConnectionLog } from './sessions/connection-log.js'
import { ConnectionUsage } from './sessions/connection-usage.js'
import { Decisions } from './sessions/decisions.js'
import { ExpiredPublishers } from './sessions/expired-publishers.js'
import { IdleConnections } from './sessions/idle-connections.js'
import { LoginExpiry } from './sessions/login-expiry.js'
import { PublisherOwners } from './sessions/publisher-owners.js'
import { ReadFlow } from './sessions/read-flow.js'
import { SessionCursors } from './sessions/session-cursors.js'
import { Sessions } from './sessions/sessions.js'
import { Takeovers } from './sessions/takeovers.js'
import { TopicReaders } from './sessions/topic-readers.js'

export interface Surroundings extends Shared, ReplicationServices {
  readonly outbox: ClientOutput<BrokerEffect>
  readonly ownEntries: ReplicationServices['ownEntries'] & LogProjection
  /** Undefined to keep the history in memory. */
  readonly historyDisk: HistoryDisk | undefined
}

export class Components extends withFields<Surroundings>() {
  readonly codec: MessageCodec = new MessageCodec(this.platform)
  readonly lossLedger: LossLedger = new LossLedger(this)

  // The replicated tables, which `tables.ts` registers.
  readonly amendments: Amendments = new Amendments(this)
  readonly auditTrail: AuditTrail = new AuditTrail(this)
  readonly directory: Directory = new Directory(this)
  readonly presence: Presence = new Presence(this)
  readonly permissions: Permissions = new Permissions({
    platform: this.platform,
    isOpen: this.options.limits.access !== 'closed',
  })
  readonly purges: Purges = new Purges(this)
  readonly policies: Policies = new Policies(this)
  readonly clears: RetainedClears = new RetainedClears(this)
  readonly persistent: PersistentSessions = new PersistentSessions(this)
  readonly groups: Groups = new Groups(this)
  readonly memberRows: MemberRows = new MemberRows(this)
  readonly recentLeaves: RecentLeaves = new RecentLeaves(this)
  readonly retained: Retained = new Retained(this)
  readonly forgottenDevices: ForgottenDevices = new ForgottenDevices(this)
  readonly expiredPublishers: ExpiredPublishers = new ExpiredPublishers(this)
  readonly publisherOwners: PublisherOwners = new PublisherOwners(this)

  // The history.
  readonly historyComponents: HistoryComponents = new HistoryComponents(this)
  readonly storedHistory: StoredHistory = this.historyComponents.storedHistory
  readonly logTopics: LogTopics = this.historyComponents.logTopics
  readonly history: History = this.historyComponents.history
  readonly messageCounts: MessageCounts = this.historyComponents.messageCounts
  readonly losses: Losses = this.historyComponents.losses
  readonly droppedPublishers: DroppedPublishers = this.historyComponents.droppedPublishers
  readonly historyWriter: HistoryWriter = this.historyComponents.historyWriter
  readonly remoteReads: RemoteReads = this.historyComponents.remoteReads
  readonly copier: Copier = this.historyComponents.copier
  readonly droppedBacklogs: DroppedBacklogs = new DroppedBacklogs(this)
  readonly openReader: OpenReader = (request) => new Reader(this, request)

  // This server's connections, with their quotas and flow control.
  readonly sessions: Sessions = new Sessions(this)
  readonly connectionUsage = new ConnectionUsage()
  readonly logMemory: LogMemory = new LogMemory(this)
  readonly quotas: Quotas = createQuotas(this)
  readonly readFlow: ReadFlow = new ReadFlow(this)
  readonly decisions: Decisions = new Decisions(this)
  readonly barrier: Barrier = new Barrier(this)
  readonly connectionLog: ConnectionLog = new ConnectionLog(this)
  readonly cursors: SessionCursors = new SessionCursors(this)
  readonly takeovers: Takeovers = new Takeovers(this)
  readonly loginEnds: LoginExpiry = new LoginExpiry(this)
  readonly idleConnections: IdleConnections = new IdleConnections(this)
  readonly topicReaders: TopicReaders = new TopicReaders(
    (client, filter, sign) => this.connectionUsage.add(client, sign * heapCosts.filter(filter)),
    this.logTopics.matchOf,
  )

  // Who may log in, and what each client may read.
  readonly provisional = new ProvisionalAccounts()
  readonly memberRights: MemberRights = new MemberRights(this)
  readonly gatekeeper: Gatekeeper = new Gatekeeper(this)
  readonly ownRules: OwnRules = new OwnRules(this)
  readonly readingRights: ReadingRights = new ReadingRights(this)

  // Devices, and who is online.
  readonly durableSubscriptions: DurableSubscriptions = new DurableSubscriptions(this)
  readonly durableCursors: DurableCursors = new DurableCursors(this)
  readonly absentDevices: AbsentDevices = new AbsentDevices(this)
  readonly tracker: PresenceTracker = new PresenceTracker(this)
  readonly ownerTables: readonly OwnerTable[] = [this.presence, this.persistent, this.groups, this.memberRows]
  readonly sweep: MembershipSweep = new MembershipSweep(this)
  readonly moves: Moves = new Moves(this)
  readonly logouts: Logouts = new Logouts(this)

  // Delivery.
  readonly clientWindows = new ClientWindows()
  readonly streams: Streams = new Streams(this)
  readonly writer: StreamWriter = new StreamWriter(this)
  readonly control: ControlEvents = new ControlEvents(this)
  readonly gaps: Gaps = new Gaps(this)
  readonly streamTruncation: StreamTruncation = new StreamTruncation(this)
  readonly reader: StreamReader = new StreamReader(this)
  readonly replays: Replays = new Replays(this)
  readonly pages: Pages = new Pages(this)
  readonly presenceRights: PresenceRights = new PresenceRights(this)
  readonly fanOut: FanOut = new FanOut(this)
  readonly subscribing: Subscribing = new Subscribing(this)
  readonly silence: SilentClients = new SilentClients(this)

  // Consumer groups.
  readonly groupOperations: OperationBatcher<GroupOperation> = new OperationBatcher(
    this,
    'group',
    groupOperationsShape,
  )
  readonly finishedJobs: FinishedJobs = new FinishedJobs(this)
  readonly members: Members = new Members(this)
  readonly dispatcher: Dispatcher = new Dispatcher(this)
  readonly consumers: Consumers = new Consumers(this)
  readonly groupChanges: GroupChanges = new GroupChanges(this)
  readonly groupReports: GroupReports = new GroupReports(this)

  // MQTT sessions. Each turn's group operations are logged first. Otherwise a new shared subscription would be stored
  // before its member joins, an abandoned group of that name would seem to be in use, and the member would get that
  // group's old jobs.
  readonly sessionOperations: OperationBatcher<SessionOperation> = new OperationBatcher(
    this,
    'session',
    sessionOperationsShape,
    this.groupOperations,
  )
  readonly isolation: Isolation = new Isolation(this)
  readonly earlierWills: EarlierWills = new EarlierWills(this)
  readonly progressMerge: ProgressMerge = new ProgressMerge(this)
  readonly sessionDeadlines: SessionDeadlines = new SessionDeadlines(this)

  // Publishing.
  readonly acknowledgements: Acknowledgements = new Acknowledgements(this)
  readonly messageNumbers: MessageNumbers = new MessageNumbers(this)
  readonly backpressure: Backpressure = new Backpressure(this)
  readonly publishing: Publishing = new Publishing(this)
  readonly eventsTopic: EventsTopic = new EventsTopic(this)
  readonly clientsTopic: ClientsTopic = new ClientsTopic(this)
  readonly roomMembers: RoomMembers = new RoomMembers(this)
  readonly roomResets: RoomResets = createRoomResets(this)
  readonly retainedExpiry: RetainedExpiry = new RetainedExpiry(this)

  // Load balancing, draining and autoscaling.
  readonly serverList: ServerList = new ServerList(this)
  readonly loads: Loads = new Loads(this)
  readonly capacity: Capacity = new Capacity(this)
  readonly movable: Movable = new Movable(this)
  readonly balance: Balance = new Balance(this)
  readonly startPermits: StartPermits = new StartPermits(this)
  readonly provisioning: Provisioning = new Provisioning(this)
  readonly drainTargets: DrainTargets = new DrainTargets(this)
  readonly draining: Draining = new Draining(this)
  readonly outageDisconnects: OutageDisconnects = new OutageDisconnects(this)
  readonly idleEnd: IdleShutdown = new IdleShutdown(this)

  // Logins, registration and password changes.
  readonly jobs: Jobs = new Jobs(this)
  readonly loginQueue: LoginQueue = new LoginQueue(this)
  readonly loginFlood: LoginFlood = new LoginFlood(this)
  readonly loginGuard: LoginGuard = new LoginGuard(this)
  readonly tickets: Tickets = new Tickets(this)
  readonly dismissals: Dismissals = new Dismissals(this)
  readonly catchingUp: CatchingUp = new CatchingUp(this)
  readonly numbered: NumberedSessions = new NumberedSessions(this)
  readonly authentication: Authentication = new Authentication(this)
  readonly registration: Registration = new Registration(this)
  readonly outsideAccounts: ExternalAccounts = new ExternalAccounts(this)
  readonly welcome: Welcome = new Welcome(this)
  readonly admission: SessionAdmission = new SessionAdmission(this)
  readonly login: Login = new Login(this)
  readonly loginRenewal: LoginRenewal = new LoginRenewal(this)
  readonly secretChange: SecretChange = new SecretChange(this)

  // The checks of what a joining server brings along.
  readonly screening: Screening = new Screening(this)
  readonly mergeScreen: MergeScreen = new MergeScreen(this)
  readonly retainedMerge: RetainedMerge = new RetainedMerge(this)
  readonly loginGate: LoginGate = new LoginGate(this)

  readonly clients: Clients = new Clients(this)

  // Operators' requests.
  readonly tracing: Tracing = new Tracing(this)
  readonly queries: Queries = new Queries(this)
  readonly users: Users = new Users(this)
  readonly accountAdditions: AccountAdditions = new AccountAdditions(this)
  readonly accountChanges: AccountChanges = new AccountChanges(this)
  readonly accessChanges: AccessChanges = new AccessChanges(this)
  readonly settingChanges: SettingChanges = new SettingChanges(this)
  readonly retentionChanges: RetentionChanges = new RetentionChanges(this)
  readonly removals: Removals = new Removals(this)
  readonly clientActions: ClientActions = new ClientActions(this)

  /**
   * The components that react to a disconnect. The order matters: the adapter and the presence tracker must read a
   * client's offset before its stream is removed.
   */
  readonly sessionListeners: readonly SessionListener[] = [
    this.outbox,
    this.connectionLog,
    this.connectionUsage,
    this.serverList,
    this.tracker,
    this.capacity,
    this.decisions,
    this.loginQueue,
    this.readFlow,
    this.streams,
    this.replays,
    this.pages,
    this.members,
    this.consumers,
    this.roomMembers,
    this.subscribing,
    this.durableSubscriptions,
    this.clientWindows,
    this.acknowledgements,
    this.presenceRights,
    this.ownRules,
    this.loginEnds,
    // Turns that only carry messages skip some end-of-turn work. A disconnect needs all of that work, and can happen even
    // during delivery.
    { clientLeft: () => this.turnChanges.note() },
  ]
}
