/** All checkers of one run together. */
import type { Fault } from '../faults/fault.js'
import type { Observer } from '../observers.js'
import { simulatedTiming } from '../simulated-timing.js'
import type { World } from '../world.js'
import { AccountsSurvive } from './accounts-survive.js'
import { Accounts } from './accounts.js'
import { ChangedAccounts } from './changed-accounts.js'
import { AcknowledgedSurvive } from './acknowledged.js'
import { Backlog } from './backlog.js'
import { ClockHonesty } from './clock-honesty.js'
import { Completeness } from './completeness.js'
import { Credentials } from './credentials.js'
import { NoCrash } from './no-crash.js'
import { DurableDelivery } from './durable-delivery.js'
import { DeliveryOrder } from './delivery-order.js'
import { judgeEventStreams } from './event-streams.js'
import { FairOffers } from './fair-offers.js'
import { GrowthBounds } from './growth-bounds.js'
import { ForeignVersions } from './foreign-versions.js'
import { DurabilityWitnesses } from './durability-witnesses.js'
import { HeardPeers } from './heard-peers.js'
import { KeptDeadlines } from './kept-deadlines.js'
import { Holders } from './holders.js'
import { Letters } from './letters.js'
import { Levels } from './levels.js'
import { PastDelivery } from './past-delivery.js'
import { Refusals } from './refusals.js'
import { RoomRules } from './room-rules.js'
import { LogShadow, positionsByKey, skippedKeys } from './log-shadow.js'
import { MemoryBounds } from './memory.js'
import { Missed } from './missed.js'
import { OrderPrecondition, type OrderPromise } from './order-precondition.js'
import { PlainDelivery } from './plain-delivery.js'
import { PresenceTables } from './presence-tables.js'
import { QuietMoves } from './quiet-moves.js'
import { RunCuts, type CutsInRuns } from './run-cuts.js'
import { ReadingRightsChecker } from './reading-rights.js'
import { Redirects } from './redirects.js'
import { Settled } from './settled.js'
import { TimestampAges } from './timestamp-ages.js'
import { ToldEverywhere } from './told-everywhere.js'
import { ToldPlaces } from './told-places.js'
import { TopicDelivery } from './topic-delivery.js'
import { TotalOrder } from './total-order.js'
import { TreeShape } from './tree-shape.js'
import { Untakeable } from './untakeable.js'
import { Visits } from './visits.js'
import { TracedPassages } from './traced-passages.js'
import type { Violation } from './violation.js'
import { whyNotConverged } from './convergence.js'

/** After this many there is nothing more to learn from a run. */
const maxViolations = 20

export interface Verdict {
  readonly violations: readonly Violation[]
  readonly orderPromise: OrderPromise
  /** The order was broken, in a run where it was not promised. */
  readonly orderBrokenElsewhere: boolean
  readonly deliveries: number
  readonly acknowledgedChecked: number
  readonly acknowledgedNotPromised: number
  /** Messages that clients had chosen, and got: by topic, or because they had none. */
  readonly chosen: number
  /** Messages that devices had subscribed to for good, and got. */
  readonly durable: number
  /** Gaps that clients were told of. */
  readonly gaps: number
  /** Lines that readers could not take, and passed. */
  readonly passedOver: number
  /** Of those that speak another version: how often they were refused, and asked. */
  readonly foreign: { readonly refused: number; readonly asked: number }
  /** Where runs were cut in their middle. */
  readonly cutsInRuns: Readonly<CutsInRuns>
  /** Entries with timestamps of the clock, and those of them that had been granted before they were needed. */
  readonly stamped: { readonly count: number; readonly fromReserve: number }
  /** Messages of which a client was told in time that they are everywhere, where nothing lasted that may delay it. */
  readonly toldEverywhere: number
  /** Messages of which a client was told their place in the log. */
  readonly toldPlaces: number
  /** What servers have told operators of messages on their way. */
  readonly traced: number
  /** Entries that all servers had applied at some moment, and whose position was judged. */
  readonly settled: number
  /** Looks at sessions of users whose accounts change, and changes that had to hold. */
  readonly changedAccounts: { readonly sessions: number; readonly changes: number }
  /** Logins that resumed with a ticket, renewals, and logins with an expired token. */
  readonly credentials: Readonly<Credentials['judged']>
  /** Of readers of topics: what they had to get, and what they must not. */
  readonly rights: { readonly allowed: number; readonly forbidden: number }
  /** Messages in inboxes that their owners had to get. */
  readonly letters: number
  /** Messages that servers refused, and nobody may have got. */
  readonly refused: number
  /** Messages of the past that late readers had to get. */
  readonly past: { readonly replayed: number; readonly retained: number }
  /** Servers that came to a newer level, and old ones that were refused for theirs. */
  readonly levels: { readonly raised: number; readonly refused: number }
  /** Users who were sent to another server, and must not be reported as gone. */
  readonly quietMoves: number
  /** Of users who come and go: what was in their backlog, what was not, and what they must not get again. */
  readonly backlog: {
    readonly inBacklog: number
    readonly outsideBacklog: number
    readonly once: number
    readonly forgotten: number
  }
}

export class Judge {
  readonly violations: Violation[] = []
  readonly observers: readonly Observer[]
  #world: World | undefined
  readonly #shadow: LogShadow
  readonly #missed: Missed
  readonly #totalOrder = new TotalOrder()
  readonly #topics: TopicDelivery
  readonly #durable: DurableDelivery
  readonly #precondition: OrderPrecondition
  readonly #completeness: Completeness
  readonly #acknowledged: AcknowledgedSurvive
  readonly #accountsSurvive: AccountsSurvive
  readonly #changedAccounts: ChangedAccounts
  readonly #credentials: Credentials
  readonly #deliveryOrder: DeliveryOrder
  readonly #settled: Settled
  readonly #redirects: Redirects
  readonly #quietMoves: QuietMoves
  readonly #memory: MemoryBounds
  readonly #presence: PresenceTables
  readonly #backlog: Backlog
  readonly #untakeable: Untakeable
  readonly #foreign: ForeignVersions
  readonly #holders: Holders
  readonly #runCuts: RunCuts
  readonly #readingRights: ReadingRightsChecker
  readonly #letters: Letters
  readonly #levels: Levels
  readonly #refusals: Refusals
  readonly #past: PastDelivery
  readonly #timestamps: TimestampAges
  readonly #toldEverywhere: ToldEverywhere
  readonly #toldPlaces: ToldPlaces
  readonly #traced: TracedPassages
  readonly #accounts = new Accounts((promise, what) => this.accuse(promise, what))
  #orderBrokenElsewhere = false

  constructor() {
    const accuse = (promise: string, what: string): void => this.accuse(promise, what)
    const world = (): World => this.#world!
    this.#shadow = new LogShadow(accuse)
    this.#precondition = new OrderPrecondition(world)
    this.#missed = new Missed(this.#shadow, accuse)
    this.#completeness = new Completeness(world, this.#missed, accuse)
    const witnesses = new DurabilityWitnesses(world)
    this.#acknowledged = new AcknowledgedSurvive(world, this.#shadow, witnesses, accuse)
    this.#accountsSurvive = new AccountsSurvive(world, this.#shadow, witnesses, accuse)
    this.#changedAccounts = new ChangedAccounts(world, this.#shadow, witnesses, accuse)
    this.#credentials = new Credentials(world, accuse)
    this.#settled = new Settled(world, this.#shadow, () => this.#precondition.hasCoreDied, accuse)
    this.#redirects = new Redirects(world, accuse)
    this.#quietMoves = new QuietMoves(world, accuse)
    this.#presence = new PresenceTables(world, this.#shadow, accuse)
    const history = {
      isFoundedApart: () => this.#precondition.isFoundedApart,
      isOneHistory: () => this.#isOneHistory(),
    }
    this.#backlog = new Backlog(world, this.#shadow, history, accuse)
    this.#holders = new Holders(world, accuse)
    this.#runCuts = new RunCuts(this.#shadow)
    this.#readingRights = new ReadingRightsChecker(accuse)
    this.#letters = new Letters(accuse)
    this.#levels = new Levels(world, accuse)
    this.#refusals = new Refusals(accuse)
    this.#past = new PastDelivery(() => {
      const { retentionMs, retentionBytes } = world().plan.limits ?? {}
      return retentionMs !== undefined || retentionBytes !== undefined
    }, accuse)
    this.#timestamps = new TimestampAges(world, this.#shadow, accuse)
    this.#toldEverywhere = new ToldEverywhere(world, this.#shadow, accuse)
    this.#toldPlaces = new ToldPlaces(accuse)
    this.#traced = new TracedPassages(accuse)
    this.#memory = new MemoryBounds(world, this.#shadow, accuse)
    this.#deliveryOrder = new DeliveryOrder(this.#missed, accuse)
    this.#untakeable = new Untakeable(this.#missed, accuse)
    this.#foreign = new ForeignVersions(world, accuse)
    this.#topics = new TopicDelivery(this.#shadow, accuse)
    this.#durable = new DurableDelivery(world, () => this.#precondition.isFoundedApart, accuse)
    this.observers = [
      this.#topics,
      this.#durable,
      this.#shadow,
      this.#missed,
      this.#deliveryOrder,
      this.#totalOrder,
      this.#precondition,
      this.#settled,
      this.#completeness,
      witnesses,
      this.#acknowledged,
      this.#accountsSurvive,
      this.#changedAccounts,
      this.#credentials,
      this.#redirects,
      this.#quietMoves,
      this.#backlog,
      this.#holders,
      this.#runCuts,
      this.#timestamps,
      this.#toldEverywhere,
      this.#toldPlaces,
      this.#traced,
      this.#memory,
      this.#untakeable,
      this.#foreign,
      this.#levels,
      new FairOffers(accuse),
      new GrowthBounds(world, accuse),
      new HeardPeers(world, accuse),
      new KeptDeadlines(accuse),
      new TreeShape(world, accuse),
      this.#accounts,
      new PlainDelivery(
        () => world().plan.limits?.sessionLifetimeMs !== undefined && this.#precondition.isFoundedApart,
        accuse,
      ),
      new ClockHonesty(accuse),
      new Visits(world, accuse),
      new NoCrash(this.#shadow, accuse),
    ]
  }

  watch(world: World): void {
    this.#world = world
    this.#settled.watch()
    this.#memory.watch()
    this.#presence.watch()
    this.#toldEverywhere.watch()
  }

  accuse(promise: string, what: string): void {
    if (this.violations.length < maxViolations) {
      this.violations.push({ promise, atMs: this.#world?.elapsedMs ?? 0, what })
    }
  }

  harmIsOver(): void {
    this.#toldEverywhere.harmIsOver()
  }

  /** To be called when all is even, and before a while in which nothing happens. */
  expectCalm(): void {
    this.#redirects.expectCalm()
  }

  /** To be called when the world should be whole. */
  judgeEnd(): void {
    const world = this.#world!
    const why = whyNotConverged(world)
    if (why !== undefined) {
      this.accuse('I4/I5 the cluster recovers in time', why)
      return
    }
    const root = world.alive().find((server) => server.core.inspect().role === 'root')!
    const log = this.#shadow.of(root)
    const finalIndex = log.indexByKey
    // What a partition longer than the retention has left only one side with is accounted for, and kept no more.
    const accounted = new Map(finalIndex)
    for (let index = 1; index <= log.entries.length; index++)
      for (const key of skippedKeys(log, index)) accounted.set(key, index)
    this.#completeness.judge(finalIndex, accounted)
    this.#acknowledged.judge(accounted)
    this.#accountsSurvive.judge(log)
    this.#changedAccounts.judge(log)
    this.#memory.judge(this.#isOneHistory())
    this.#levels.judge()
    this.#presence.judge()
    this.#backlog.judge(log)
    this.#topics.judge(log)
    this.#durable.judge(log, this.#isOneHistory())
    this.#untakeable.judge()
    this.#toldPlaces.judge(log)
    this.#traced.judge(log)
    this.#holders.judge(log)
    const rules = new RoomRules(log)
    this.#readingRights.judge(log, world.roomClients, rules, this.#isOneHistory())
    this.#past.judge(log, world.roomClients, rules, this.#isOneHistory())
    if (this.#isOneHistory())
      judgeEventStreams(log, world.eventSources, rules, (promise, what) => this.accuse(promise, what))
    this.#letters.judge(log, world.roomClients, this.#isOneHistory())
    this.#refusals.judge(log, world.roomClients)
    if (this.#isOneHistory()) this.#quietMoves.judge(log)
    // Trees that were founded apart have nothing in common, and the longer log wins.
    if (!this.#precondition.isFoundedApart && !cameBackApart(world.plan.faults)) this.#settled.judge(log)
    this.#accounts.judge(log.entries, (text) => world.platform.sha256Hex(text))
    for (const what of this.#accounts.claimedTwice()) this.accuse('F3 a name has one owner', what)
    const disagreements = [...this.#totalOrder.disagreements(positionsByKey(log)), ...this.#accounts.lost]
    if (disagreements.length === 0) return
    if (this.#precondition.promise() === 'holds')
      for (const what of disagreements) this.accuse('I3 one order', what)
    else this.#orderBrokenElsewhere = true
  }

  /** Nothing that was applied anywhere was cut, or lost with a server. */
  #isOneHistory(): boolean {
    return this.#shadow.cutApplied === 0 && this.#precondition.promise() === 'holds'
  }

  verdict(): Verdict {
    return {
      violations: this.violations,
      orderPromise: this.#precondition.promise(),
      orderBrokenElsewhere: this.#orderBrokenElsewhere,
      deliveries: this.#deliveryOrder.deliveries,
      acknowledgedChecked: this.#acknowledged.checked,
      acknowledgedNotPromised: this.#acknowledged.notPromised,
      chosen: this.#topics.judged,
      durable: this.#durable.judged,
      gaps: this.#missed.count,
      passedOver: this.#untakeable.count,
      foreign: { refused: this.#foreign.refused, asked: this.#foreign.asked },
      cutsInRuns: { ...this.#runCuts.counts },
      stamped: { count: this.#timestamps.count, fromReserve: this.#timestamps.fromReserve },
      toldEverywhere: this.#toldEverywhere.judged,
      toldPlaces: this.#toldPlaces.judged,
      traced: this.#traced.judged,
      settled: this.#settled.count,
      credentials: this.#credentials.judged,
      changedAccounts: this.#changedAccounts.judged,
      rights: { allowed: this.#readingRights.allowed, forbidden: this.#readingRights.forbidden },
      letters: this.#letters.judged,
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

/**
 * After a blackout servers that are back sooner than the others, by more than the grace, may found a tree with what
 * they have: docs/reference/guarantees.md promises no order then, and the others attach to them.
 */
function cameBackApart(faults: readonly Fault[]): boolean {
  return faults.some(
    (fault) =>
      fault.kind === 'blackout' &&
      Math.max(...fault.backAfterMs) - Math.min(...fault.backAfterMs) > simulatedTiming.graceMs,
  )
}
