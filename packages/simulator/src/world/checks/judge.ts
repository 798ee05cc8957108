/** All checkers of one run together. */
import type { Observer } from '../observers.js'
import type { World } from '../world.js'
import { Absences } from './absences.js'
import { AccountsSurvive } from './accounts-survive.js'
import { Accounts } from './accounts.js'
import { ChangedAccounts } from './changed-accounts.js'
import { RandomPasswords } from './random-passwords.js'
import { AcknowledgedSurvive } from './acknowledged.js'
import { BacklogLosses } from './backlog-losses.js'
import { Backlog } from './backlog.js'
import { createCheckedRun } from './checked-run.js'
import { isOneHistory, type CheckedRun } from './checker.js'
import { ClockHonesty } from './clock-honesty.js'
import { ClosedCluster } from './closed-cluster.js'
import { CompareAndSet } from './compare-and-set.js'
import { Completeness } from './completeness.js'
import { ConnectionEvents } from './connection-events.js'
import type { GuaranteeCoverage } from './coverage.js'
import { Credentials } from './credentials.js'
import { NoCrash } from './no-crash.js'
import { DurableDelivery } from './durable-delivery.js'
import { DeliveryOrder } from './delivery-order.js'
import { DiskMoves } from './disk-moves.js'
import { EventStreams } from './event-streams.js'
import { ExpiredSessions } from './expired-sessions.js'
import { FairOffers } from './fair-offers.js'
import { GroupJobs } from './group-jobs.js'
import { GrowthBounds } from './growth-bounds.js'
import { ForeignVersions } from './foreign-versions.js'
import { Founders } from './founders.js'
import { PeerTimeouts } from './peer-timeouts.js'
import { KeptDeadlines } from './kept-deadlines.js'
import { HistoryPages } from './history-pages.js'
import { SessionHolders } from './session-holders.js'
import { InboxDelivery } from './inbox-delivery.js'
import { Levels } from './levels.js'
import { Liveness } from './liveness.js'
import { PastDelivery } from './past-delivery.js'
import { Refusals } from './refusals.js'
import { RequestProperties } from './request-properties.js'
import { RetainedValues } from './retained-values.js'
import { RoomPresence } from './room-presence.js'
import { RoomRules } from './room-rules.js'
import { MemoryBounds } from './memory.js'
import { MergeResults } from './merge-results.js'
import { Missed } from './missed.js'
import { MqttAcknowledgements } from './mqtt-acknowledgements.js'
import { MqttDelivery } from './mqtt-delivery.js'
import { MqttMerges } from './mqtt-merges.js'
import { MqttNewestValue } from './mqtt-newest-value.js'
import { MqttPipelining } from './mqtt-pipelining.js'
import { MqttWindows } from './mqtt-windows.js'
import { MqttWills } from './mqtt-wills.js'
import { OperatorQueries } from './operator-queries.js'
import type { OrderPromise } from './order-precondition.js'
import { PhoneLinks } from './phone-links.js'
import { PlainDelivery } from './plain-delivery.js'
import { PresenceTables } from './presence-tables.js'
import { QuietMoves } from './quiet-moves.js'
import { RunCuts, type CutsInRuns } from './run-cuts.js'
import { ReadingRightsChecker } from './reading-rights.js'
import { Quotas } from './quotas.js'
import { Redirects } from './redirects.js'
import { Settled } from './settled.js'
import { Skips } from './skips.js'
import { KeptClients } from './kept-clients.js'
import { StrictCommits } from './strict-commits.js'
import { TimestampAges } from './timestamp-ages.js'
import { EverywhereLatency } from './everywhere-latency.js'
import { AcknowledgedPositions } from './acknowledged-positions.js'
import { TopicDelivery } from './topic-delivery.js'
import { TotalOrder } from './total-order.js'
import { TreeShape } from './tree-shape.js'
import { OversizedLines } from './oversized-lines.js'
import { LoginAnswers } from './login-answers.js'
import { MessageTraces } from './message-traces.js'
import type { Violation } from './violation.js'
import { whyNotConverged } from './convergence.js'

/** Further violations in the same run are not recorded. */
const maxViolations = 20

export interface Verdict {
  readonly violations: readonly Violation[]
  /** How much of each guarantee was checked, and how much was excused. */
  readonly coverage: readonly GuaranteeCoverage[]
  readonly orderPromise: OrderPromise
  /** Clients saw different orders, in a run where total order was not guaranteed. */
  readonly orderBrokenElsewhere: boolean
  readonly deliveries: number
  readonly acknowledgedChecked: number
  readonly acknowledgedNotPromised: number
  /** Checked deliveries of messages that matched a client's filters or were broadcasts. */
  readonly chosen: number
  /** Checked deliveries to durable subscriptions. */
  readonly durable: number
  /** The number of times that clients were notified of missed messages. */
  readonly gaps: number
  /** Messages that subscribers could not process, and skipped. */
  readonly passedOver: number
  /**
   * How many requests from servers with an incompatible version were refused, and how many were sent to such servers.
   */
  readonly foreign: { readonly refused: number; readonly asked: number }
  /** How often a run of log entries was split in the middle, by cause. */
  readonly cutsInRuns: Readonly<CutsInRuns>
  /** Entries with a timestamp from the clock, and how many of them used a prefetched timestamp. */
  readonly stamped: { readonly count: number; readonly fromReserve: number }
  /** Messages checked for a timely `everywhere` acknowledgement, outside faults that may delay it. */
  readonly toldEverywhere: number
  /** Messages whose acknowledgement included their log position. */
  readonly toldPlaces: number
  /** Message trace records that servers sent to operators. */
  readonly traced: number
  /** Entries that all servers had applied at some moment, and whose position was checked. */
  readonly settled: number
  /** Checks of logged-in users whose accounts change, and confirmed changes that had to survive. */
  readonly randomPasswords: { readonly fastHashes: number; readonly batches: number }
  readonly changedAccounts: { readonly sessions: number; readonly changes: number }
  /** Logins that resumed with a ticket, renewals, and logins with an expired token. */
  readonly credentials: Readonly<Credentials['judged']>
  /** ACL checks: messages that subscribers had to get, and messages that they must not get. */
  readonly rights: { readonly allowed: number; readonly forbidden: number }
  /** The number of messages to private inbox topics whose delivery was checked. */
  readonly letters: number
  /** Messages that servers refused, and that no client may receive. */
  readonly refused: number
  /** The numbers of replayed and of retained messages whose delivery to new subscriptions was checked. */
  readonly past: { readonly replayed: number; readonly retained: number }
  /** The numbers of cases checked in history reads. */
  readonly history: Readonly<HistoryPages['judged']>
  /** The numbers of cases checked for MQTT deliveries, merges after partitions, and wills. */
  readonly mqtt: Readonly<MqttDelivery['judged'] & MqttMerges['judged'] & MqttWills['judged']>
  /** Requests of a greedy user that quotas have refused. */
  readonly quotaRefusals: number
  /** Consumer group jobs by outcome, and how often a job ran again. */
  readonly jobs: Readonly<GroupJobs['judged']>
  /** Conditional messages, by their outcome. */
  readonly compareAndSet: Readonly<CompareAndSet['judged']>
  readonly roomPresence: Readonly<RoomPresence['judged']>
  /** Servers whose feature level rose, and old servers that were refused because theirs was too low. */
  readonly levels: { readonly raised: number; readonly refused: number }
  /** Users that were redirected to another server, and must not be reported as offline. */
  readonly quietMoves: number
  /** Backlog checks: messages that had to be included, omitted or not redelivered, and expired devices. */
  readonly backlog: {
    readonly inBacklog: number
    readonly outsideBacklog: number
    readonly once: number
    readonly forgotten: number
  }
}

export class Judge {
  readonly violations: Violation[] = []
  #world: World | undefined
  readonly #run: CheckedRun = createCheckedRun(
    () => this.#world!,
    (promise, what) => this.accuse(promise, what),
  )
  readonly #shadow = this.#run.shadow
  readonly #precondition = this.#run.precondition
  readonly #totalOrder = new TotalOrder(this.#run)
  readonly #accounts = new Accounts(this.#run)
  readonly #missed = new Missed(this.#run)
  readonly #completeness = new Completeness(this.#run, this.#missed)
  readonly #acknowledged = new AcknowledgedSurvive(this.#run)
  readonly #accountsSurvive = new AccountsSurvive(this.#run)
  readonly #changedAccounts = new ChangedAccounts(this.#run)
  readonly #randomPasswords = new RandomPasswords(this.#run)
  readonly #credentials = new Credentials(this.#run)
  readonly #settled = new Settled(this.#run)
  readonly #redirects = new Redirects(this.#run)
  readonly #quietMoves = new QuietMoves(this.#run)
  readonly #presence = new PresenceTables(this.#run)
  readonly #losses = new BacklogLosses(this.#run)
  readonly #absences = new Absences(this.#run)
  readonly #backlog = new Backlog(this.#run, this.#losses, this.#absences)
  readonly #holders = new SessionHolders(this.#run)
  readonly #runCuts = new RunCuts(this.#run)
  readonly #readingRights = new ReadingRightsChecker(this.#run, this.#missed)
  readonly #inboxes = new InboxDelivery(this.#run, this.#missed)
  readonly #levels = new Levels(this.#run)
  readonly #refusals = new Refusals(this.#run)
  readonly #requests = new RequestProperties(this.#run)
  readonly #past = new PastDelivery(this.#run, this.#missed)
  readonly #timestamps = new TimestampAges(this.#run)
  readonly #everywhereLatency = new EverywhereLatency(this.#run)
  readonly #acknowledgedPositions = new AcknowledgedPositions(this.#run)
  readonly #traced = new MessageTraces(this.#run)
  readonly #memory = new MemoryBounds(this.#run)
  readonly #deliveryOrder = new DeliveryOrder(this.#run, this.#missed)
  readonly #oversizedLines = new OversizedLines(this.#run, this.#missed)
  readonly #foreign = new ForeignVersions(this.#run)
  readonly #topics = new TopicDelivery(this.#run)
  readonly #durable = new DurableDelivery(this.#run, this.#losses, this.#absences)
  readonly #history = new HistoryPages(this.#run)
  readonly #mqtt = new MqttDelivery(this.#run)
  readonly #merges = new MqttMerges(this.#run)
  readonly #wills = new MqttWills(this.#run)
  readonly #mergeResults = new MergeResults(this.#run)
  readonly #quotas = new Quotas(this.#run)
  readonly #jobs = new GroupJobs(this.#run)
  readonly #compareAndSet = new CompareAndSet(this.#run)
  readonly #queries = new OperatorQueries(this.#run)
  readonly #roomPresence = new RoomPresence(this.#run)
  readonly #liveness = new Liveness(this.#run)
  readonly #founders = new Founders(this.#run)
  readonly #closedCluster = new ClosedCluster(this.#run)
  readonly observers: readonly Observer[] = [
    this.#topics,
    this.#durable,
    this.#shadow,
    this.#run.forks,
    this.#run.retention,
    this.#missed,
    this.#deliveryOrder,
    this.#totalOrder,
    this.#precondition,
    this.#settled,
    this.#completeness,
    this.#run.witnesses,
    this.#acknowledged,
    this.#accountsSurvive,
    this.#changedAccounts,
    this.#randomPasswords,
    this.#credentials,
    this.#redirects,
    this.#quietMoves,
    this.#losses,
    this.#absences,
    this.#backlog,
    this.#holders,
    this.#runCuts,
    this.#timestamps,
    this.#everywhereLatency,
    this.#acknowledgedPositions,
    this.#traced,
    this.#memory,
    this.#oversizedLines,
    this.#foreign,
    this.#levels,
    this.#history,
    this.#wills,
    this.#mergeResults,
    this.#quotas,
    this.#jobs,
    this.#founders,
    this.#closedCluster,
    this.#roomPresence,
    // `KeptDeadlines`, which checks that each server's timer covers all its due work, must run before the operator
    // queries. A query that finds damaged history makes a repair due, but the server updates its timer only in its next
    // turn.
    new KeptDeadlines(this.#run),
    this.#queries,
    this.#liveness,
    new FairOffers(this.#run),
    new DiskMoves(this.#run),
    new GrowthBounds(this.#run),
    new PeerTimeouts(this.#run),
    new TreeShape(this.#run),
    new StrictCommits(this.#run),
    new KeptClients(this.#run),
    this.#accounts,
    new PlainDelivery(this.#run.accuse),
    new ClockHonesty(this.#run),
    new LoginAnswers(this.#run),
    new NoCrash(this.#run),
  ]

  watch(world: World): void {
    this.#world = world
    this.#settled.watch()
    this.#memory.watch()
    this.#liveness.watch()
    this.#presence.watch()
  }

  accuse(promise: string, what: string): void {
    if (this.violations.length < maxViolations) {
      this.violations.push({ promise, atMs: this.#world?.elapsedMs ?? 0, what })
    }
  }

  harmIsOver(): void {
    this.#everywhereLatency.harmIsOver()
  }

  /** Call when the load is balanced, before an idle period in which no client may be redirected. */
  expectCalm(): void {
    this.#redirects.expectCalm()
  }

  /** Runs the final checks. Call when the cluster should have converged. */
  judgeEnd(): void {
    const world = this.#world!
    const why = whyNotConverged(world)
    if (why !== undefined) {
      this.accuse('I4/I5 the cluster recovers in time', why)
      return
    }
    const root = world.alive().find((server) => server.core.inspect().role === 'root')!
    const log = this.#shadow.of(root)
    const hasOneHistory = isOneHistory(this.#run)
    this.#run.forks.resolve(log)
    const skipped = new Skips(this.#run).judge(log)
    this.#completeness.judge(log, skipped)
    this.#acknowledged.judge(log, skipped)
    this.#accountsSurvive.judge(log)
    this.#changedAccounts.judge(log)
    this.#memory.judge(hasOneHistory)
    this.#levels.judge(log)
    this.#founders.judge(log)
    this.#closedCluster.judge(log)
    this.#compareAndSet.judge(log)
    new RetainedValues(this.#run).judge(log)
    this.#roomPresence.judge()
    new PhoneLinks(this.#run).judge()
    this.#queries.judge()
    new ConnectionEvents(this.#run).judge(log)
    new ExpiredSessions(this.#run).judge(log)
    this.#presence.judge()
    this.#backlog.judge(log)
    this.#topics.judge(log)
    this.#durable.judge(log, this.#history.isIntact)
    this.#history.judge(log)
    this.#mqtt.judge()
    new MqttAcknowledgements(this.#run).judge()
    new MqttNewestValue(this.#run).judge()
    new MqttPipelining(this.#run).judge()
    new MqttWindows(this.#run).judge()
    this.#merges.judge(log)
    this.#wills.judge(log)
    this.#mergeResults.judge(log, skipped)
    this.#quotas.judge(log, hasOneHistory)
    this.#jobs.judge(log)
    this.#oversizedLines.judge()
    this.#acknowledgedPositions.judge(log)
    this.#traced.judge(log)
    this.#holders.judge(log)
    const rules = new RoomRules(log, this.#shadow.accessChanges)
    this.#readingRights.judge(log, world.roomClients, rules)
    this.#past.judge(log, world.roomClients, rules)
    new EventStreams(this.#run, this.#missed).judge(log, rules)
    this.#inboxes.judge(log, world.roomClients)
    this.#requests.judge(log, world.roomClients)
    this.#refusals.judge(log, world.roomClients)
    this.#quietMoves.judge(log)
    this.#settled.judge(log)
    this.#accounts.judge(log.entries, (text) => world.platform.sha256Hex(text))
    for (const what of this.#accounts.claimedTwice()) this.accuse('F3 a name has one owner', what)
    this.#totalOrder.judge(log)
  }

  verdict(): Verdict {
    return {
      violations: this.violations,
      coverage: this.#run.coverage.report(),
      orderPromise: this.#precondition.promise(),
      orderBrokenElsewhere:
        this.#precondition.promise() !== 'holds' &&
        (this.#totalOrder.hasDiffered || this.#accounts.lost.length > 0),
      deliveries: this.#deliveryOrder.deliveries,
      acknowledgedChecked: this.#acknowledged.checked,
      acknowledgedNotPromised: this.#acknowledged.notPromised,
      chosen: this.#topics.judged,
      durable: this.#durable.judged,
      gaps: this.#missed.count,
      passedOver: this.#oversizedLines.count,
      foreign: { refused: this.#foreign.refused, asked: this.#foreign.asked },
      cutsInRuns: { ...this.#runCuts.counts },
      stamped: { count: this.#timestamps.count, fromReserve: this.#timestamps.fromReserve },
      toldEverywhere: this.#everywhereLatency.judged,
      toldPlaces: this.#acknowledgedPositions.judged,
      traced: this.#traced.judged,
      settled: this.#settled.count,
      credentials: this.#credentials.judged,
      randomPasswords: this.#randomPasswords.judged,
      changedAccounts: this.#changedAccounts.judged,
      rights: { allowed: this.#readingRights.allowed, forbidden: this.#readingRights.forbidden },
      letters: this.#inboxes.judged,
      history: this.#history.judged,
      mqtt: { ...this.#mqtt.judged, ...this.#merges.judged, ...this.#wills.judged },
      quotaRefusals: this.#quotas.judged,
      jobs: this.#jobs.judged,
      compareAndSet: this.#compareAndSet.judged,
      roomPresence: this.#roomPresence.judged,
      levels: { raised: this.#levels.raised, refused: this.#levels.refused },
      refused: this.#refusals.judged,
      past: { replayed: this.#past.replayed, retained: this.#past.retained },
      quietMoves: this.#quietMoves.judged,
      backlog: {
        inBacklog: this.#backlog.judged,
        outsideBacklog: this.#backlog.outsideBacklog,
        once: this.#backlog.once,
        forgotten: this.#backlog.forgotten,
      },
    }
  }
}
