/**
 * One turn of the server's event loop: inputs are handled one by one, then `end` runs. The turn's output is sent as one
 * batch per receiver, in the order of the steps below.
 */
import type { LogRun } from '@jwp/protocol'
import { mayRetain } from '@jwp/protocol/internal'
import type { Housekeeping } from './broker/housekeeping.js'
import type { Parts } from './parts.js'

/**
 * Limits the entries applied per turn. Long turns delay heartbeats, so that neighbours mistake a busy server for a dead
 * one.
 */
const maxAppliedPerTurn = 8_192
/** What applying entries gets in a turn whose budget is spent. It suffices for `maxAppliedPerTurn` plain messages. */
const leastApplyUs = 10_000
/** Up to this many messages are applied without adding up their cost. */
const fewMessages = 512
/** The cost of applying an entry. One that is not a message may hold thousands of operations, so its size counts. */
const applyUs = { message: 1, retained: 10, other: 20, otherByte: 0.15 }

/** A component with timers. */
export interface Timed {
  tick?(): void
  /** When to call `tick` next; undefined: no timer is pending. */
  nextDeadlineMs?(): number | undefined
}

export interface TurnNeeds extends Pick<
  Parts,
  | 'acknowledgements'
  | 'backpressure'
  | 'barrier'
  | 'catchingUp'
  | 'commit'
  | 'consumers'
  | 'dispatcher'
  | 'downlink'
  | 'fanOut'
  | 'groupOperations'
  | 'intake'
  | 'leaving'
  | 'levelGate'
  | 'linkRouter'
  | 'log'
  | 'members'
  | 'membership'
  | 'persistence'
  | 'projections'
  | 'queue'
  | 'retention'
  | 'sequencer'
  | 'sessionOperations'
  | 'mode'
  | 'time'
  | 'tracing'
  | 'turnBudget'
  | 'turnChanges'
  | 'uplink'
> {
  /** The timed components in call order, except `linkRouter`, whose heartbeats are the only work in an idle cluster. */
  readonly timed: readonly Timed[]
  /**
   * The components in `timed` whose deadlines can move earlier in a turn that only carries messages. The simulator
   * checks that this list is complete.
   */
  readonly timedByTraffic: readonly Timed[]
  readonly housekeeping: Housekeeping
  readonly adapter: { flush(): void; readonly hasMore: boolean }
}

export class Turn {
  /** Work remains beyond one turn's limits, so another turn is needed at once. */
  #wantsAnother = false
  readonly #timedByHousekeeping: readonly Timed[]
  /** The earliest deadline in `#timedByHousekeeping`, as of the last full turn. */
  #housekeepingDueMs = Infinity
  /** The earliest deadline in `timedByTraffic`, as of the last non-idle turn. */
  #trafficDueMs = Infinity
  /** Whether turns that only carry messages may skip housekeeping, as determined when it last ran. */
  #isAtRest = false

  constructor(private readonly needs: TurnNeeds) {
    this.#timedByHousekeeping = needs.timed.filter((component) => !needs.timedByTraffic.includes(component))
  }

  /** The components with timers, for the simulator's checkers. */
  get timed(): readonly Timed[] {
    return this.needs.timed
  }

  /** Before the first turn: replays the entries that the previous run committed. */
  begin(): void {
    const { commit, persistence, projections } = this.needs
    // `scanLog` reuses its buffer, so copy the entries whose bodies the replicated tables keep: retained messages, and
    // all entries that are not messages.
    for (const stored of persistence.scanLog()) {
      if (commit.applied + stored.count >= commit.index) break
      const run = stored.kind === 'activity' && !mayRetain(stored) ? stored : stored.copy()
      projections.applyRun(run, commit.advanceApplied(run.count) + 1 - run.count)
      if (run.kind !== 'activity') projections.endApply()
    }
    while (commit.applied < commit.index) this.#applyCommitted()
  }

  tick(readUpToMs?: number): void {
    const { time, turnChanges, linkRouter, timed } = this.needs
    linkRouter.tick(readUpToMs)
    if (!turnChanges.has && time.nowMs < this.#othersDeadlineMs()) return
    turnChanges.note()
    for (const component of timed) component.tick?.()
  }

  nextDeadlineMs(): number | undefined {
    if (this.#wantsAnother) return this.needs.time.nowMs
    const nextMs = Math.min(this.needs.linkRouter.nextDeadlineMs() ?? Infinity, this.#othersDeadlineMs())
    return nextMs === Infinity ? undefined : nextMs
  }

  #othersDeadlineMs(): number {
    const { turnChanges, timed, timedByTraffic } = this.needs
    if (turnChanges.has) return earliestOf(timed)
    return Math.min(
      this.#housekeepingDueMs,
      turnChanges.hasTraffic ? earliestOf(timedByTraffic) : this.#trafficDueMs,
    )
  }

  end(): void {
    this.#runSteps()
    if (!this.needs.turnBudget.refill()) return
    this.needs.turnChanges.note()
    this.#wantsAnother = true
  }

  #runSteps(): void {
    const { time, turnChanges, timed, timedByTraffic, retention, housekeeping, catchingUp } = this.needs
    const { membership, acknowledgements, persistence, leaving } = this.needs
    // Log group operations first: a session's shared subscription must come after the entry in which it joins the
    // group.
    this.needs.groupOperations.flush()
    this.needs.sessionOperations.flush()
    let isFull = turnChanges.has
    if (!isFull && retention.isDue) {
      // Some components have periodic checks but set no timer for them. Run those whenever the retention check is due.
      for (const component of timed) component.tick?.()
      isFull = true
    }
    if (!isFull && !turnChanges.hasTraffic && !this.#wantsAnother) {
      // Even a turn with only heartbeats can move deadlines: they update the measured latency, on which the timeouts of
      // a parent search depend.
      if (!this.#isAtRest) this.#housekeepingDueMs = earliestOf(this.#timedByHousekeeping)
      return
    }
    isFull ||= !this.#isAtRest || time.nowMs >= this.#housekeepingDueMs
    turnChanges.clear()
    if (isFull) housekeeping.beforeTraffic()
    const hasAppliedControl = this.#carryTraffic()
    isFull ||= hasAppliedControl || turnChanges.has
    if (isFull) {
      // Admits clients that were waiting for the log to catch up.
      catchingUp.advance()
      retention.tick()
    }
    // Reports must describe the state at the end of the turn.
    membership.tick()
    // At a root, the step above may have found that all servers have applied more entries. Send the acknowledgements
    // that were waiting for that now, since no further turn may follow.
    acknowledgements.flush()
    if (isFull) housekeeping.afterTraffic()
    // Persists the changes from the steps above in this turn rather than the next.
    persistence.collect()
    if (isFull) {
      // Advance a shutdown last, so that it completes only when this turn's entries are safe.
      leaving.advance()
      this.#isAtRest = housekeeping.areAtRest && !catchingUp.isWaiting
      this.#housekeepingDueMs = earliestOf(this.#timedByHousekeeping)
    }
    this.#trafficDueMs = earliestOf(timedByTraffic)
    this.#wantsAnother = this.#hasMoreTraffic() || (isFull && housekeeping.hasMore)
  }

  /**
   * Sequences, replicates, commits and delivers this turn's entries.
   * @returns whether any entry other than a published message was applied
   */
  #carryTraffic(): boolean {
    const { sequencer, commit, uplink, intake, downlink, persistence } = this.needs
    const { fanOut, acknowledgements, backpressure, tracing } = this.needs
    // Batch this turn's local publishes. A root sequences them; any other server forwards them to its parent.
    uplink.takePublished()
    if (!sequencer.isIdle) this.needs.levelGate.beforeOrdering()
    // A root sequences all of this turn's entries together, so that one request to the clock covers their timestamps.
    sequencer.order()
    // Start the disk write first, since the confirmations to children (HELD) and to the parent (ACK) wait for it.
    persistence.collect()
    uplink.flush()
    this.needs.barrier.sent()
    intake.acknowledge()
    // Advance the commit index only after this turn's ACKs have been handled and its new entries appended.
    commit.advance()
    this.needs.mode.strict?.review()
    const hasAppliedControl = this.#applyCommitted()
    // Send the log to the children with this turn's commit index, so that they deliver as early as this server.
    downlink.flush()
    // Clients get deliveries first, then the acknowledgements of their own messages.
    fanOut.flush()
    acknowledgements.flush()
    this.needs.dispatcher.flush()
    this.needs.members.flush()
    this.needs.consumers.flush()
    this.needs.adapter.flush()
    tracing.look()
    // Paused clients may continue now that entries have left the queue.
    backpressure.flush()
    return hasAppliedControl
  }

  #hasMoreTraffic(): boolean {
    const { queue, downlink, fanOut, sequencer, commit } = this.needs
    return (
      // Applying an entry or closing a client may have published new entries after this turn's were sent on.
      queue.hasPublished ||
      this.needs.sessionOperations.hasPending ||
      this.needs.groupOperations.hasPending ||
      // A protocol adapter has started or resumed delivery to a client.
      this.needs.adapter.hasMore ||
      downlink.hasMore ||
      fanOut.hasMore ||
      sequencer.hasMore ||
      commit.applied < commit.index
    )
  }

  /** @returns whether any entry other than a published message was applied */
  #applyCommitted(): boolean {
    const { commit, log, projections, membership } = this.needs
    const from = commit.applied + 1
    const to = commit.advanceApplied(this.#countToApply())
    if (to < from) return false
    log.compact(from - 1)
    let hasControlEntry = false
    let index = from
    for (const run of log.mixedRunsBetween(from, to)) {
      projections.applyRun(run, index)
      index += run.count
      hasControlEntry ||= run.kind !== 'activity'
    }
    projections.endApply()
    membership.applied()
    return hasControlEntry
  }

  /** Charges the entries to the budget. */
  #countToApply(): number {
    const { commit, log, turnBudget } = this.needs
    const { applied } = commit
    const to = Math.min(commit.index, applied + maxAppliedPerTurn)
    const due = to - applied
    if (due < 2 || (due <= fewMessages && due - log.activitiesBetween(applied, to) < 2))
      return maxAppliedPerTurn
    const allowedUs = Math.max(leastApplyUs, turnBudget.leftUs)
    let count = 0
    let costUs = 0
    for (const run of log.mixedRunsBetween(applied + 1, to)) {
      const eachUs = applyUsOf(run)
      const taken = Math.min(run.count, Math.ceil((allowedUs - costUs) / eachUs))
      count += taken
      costUs += taken * eachUs
      if (costUs >= allowedUs) break
    }
    turnBudget.spend(costUs)
    return count
  }
}

/** The mean cost of applying one of these entries. */
function applyUsOf(run: LogRun): number {
  if (run.kind === 'activity') return mayRetain(run) ? applyUs.retained : applyUs.message
  return applyUs.other + (applyUs.otherByte * run.byteLength) / run.count
}

/** `Infinity` if none has a deadline. */
function earliestOf(components: readonly Timed[]): number {
  let nextMs = Infinity
  for (let k = 0; k < components.length; k++) {
    const wantedMs = components[k]!.nextDeadlineMs?.()
    if (wantedMs !== undefined && wantedMs < nextMs) nextMs = wantedMs
  }
  return nextMs
}
