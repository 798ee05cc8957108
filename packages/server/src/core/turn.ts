/**
 * One turn: inputs are handled one by one, then `end` runs. The turn's output leaves as one batch per receiver, in the
 * order of the steps below.
 */
import type { Housekeeping } from './broker/housekeeping.js'
import type { Acknowledgements } from './broker/publishing/acknowledgements.js'
import type { CatchingUp } from './broker/sessions/catching-up.js'
import type { FanOut } from './broker/delivery/fan-out.js'
import type { Backpressure } from './broker/publishing/backpressure.js'
import type { SessionJournal } from './broker/persistent/session-journal.js'
import type { Commit } from './replication/log/commit.js'
import type { Downlink } from './replication/log/downlink.js'
import type { LogIntake } from './replication/log/log-intake.js'
import type { Log } from './replication/log/log.js'
import type { OutboundQueue } from './replication/log/outbound-queue.js'
import type { Retention } from './replication/log/retention.js'
import type { Sequencer } from './replication/log/sequencer.js'
import type { Uplink } from './replication/log/uplink.js'
import type { LogProjections } from './replication/log/log-projection.js'
import type { Persistence } from './replication/storage/persistence.js'
import type { Leaving } from './replication/tree/leaving.js'
import type { LinkRouter } from './replication/tree/link-router.js'
import type { Membership } from './replication/tree/membership.js'
import type { TurnChanges } from './turn-changes.js'
import type { TurnTime } from './turn-time.js'
import type { Tracing } from './broker/monitoring/tracing.js'

/** Keeps turns short; otherwise heartbeats are delayed and neighbours mistake a busy server for a dead one. */
const maxAppliedPerTurn = 8_192

/** A component with timers. */
export interface Timed {
  tick?(): void
  /** When to call `tick` next; undefined: no timer is pending. */
  nextDeadlineMs?(): number | undefined
}

export interface TurnNeeds {
  readonly time: TurnTime
  readonly news: Pick<TurnChanges, 'note' | 'has' | 'hasTraffic' | 'clear'>
  /** Heartbeats and their timeouts: the only work in an idle cluster. */
  readonly linkRouter: Pick<LinkRouter, 'tick' | 'nextDeadlineMs'>
  /** All other timed components, in call order. */
  readonly timed: readonly Timed[]
  /** The subset whose deadlines traffic can bring forward. The simulator detects omissions. */
  readonly timedByTraffic: readonly Timed[]
  readonly housekeeping: Pick<Housekeeping, 'beforeTraffic' | 'afterTraffic' | 'hasMore' | 'areAtRest'>
  readonly log: Pick<Log, 'compact' | 'runsBetween'>
  readonly queue: Pick<OutboundQueue, 'hasPublished'>
  readonly sequencer: Pick<Sequencer, 'order' | 'hasMore'>
  readonly commit: Pick<Commit, 'index' | 'applied' | 'advance' | 'advanceApplied'>
  readonly uplink: Pick<Uplink, 'flush' | 'takePublished'>
  readonly intake: Pick<LogIntake, 'acknowledge'>
  readonly downlink: Pick<Downlink, 'flush' | 'hasMore'>
  readonly retention: Pick<Retention, 'isDue' | 'tick'>
  readonly projections: Pick<LogProjections, 'applyRun' | 'endApply'>
  readonly persistence: Pick<Persistence, 'collect' | 'scanLog'>
  readonly membership: Pick<Membership, 'applied' | 'tick'>
  readonly leaving: Pick<Leaving, 'advance'>
  readonly fanOut: Pick<FanOut, 'flush' | 'hasMore'>
  readonly acknowledgements: Pick<Acknowledgements, 'flush'>
  readonly backpressure: Pick<Backpressure, 'flush'>
  readonly catchingUp: Pick<CatchingUp, 'advance' | 'isWaiting'>
  readonly sessionJournal: Pick<SessionJournal, 'flush' | 'hasPending'>
  readonly groupJournal: Pick<SessionJournal, 'flush' | 'hasPending'>
  readonly dispatcher: { flush(): void }
  readonly members: { flush(): void }
  readonly consumers: { flush(): void }
  readonly adapter: { flush(): void; readonly hasMore: boolean }
  readonly tracing: Pick<Tracing, 'look'>
}

export class Turn {
  readonly #needs: TurnNeeds
  /** Work remains beyond one turn's limits, so another turn is needed at once. */
  #wantsAnother = false
  readonly #timedByNews: readonly Timed[]
  /** The earliest deadline in `#timedByNews`, as of the last full turn. */
  #housekeepingDueMs = Infinity
  /** The earliest deadline in `timedByTraffic`, as of the last non-idle turn. */
  #trafficDueMs = Infinity
  /** As of the last full turn, traffic alone needs no housekeeping. */
  #isAtRest = false

  constructor(needs: TurnNeeds) {
    this.#needs = needs
    this.#timedByNews = needs.timed.filter((component) => !needs.timedByTraffic.includes(component))
  }

  /** For checkers. */
  get timed(): readonly Timed[] {
    return this.#needs.timed
  }

  /** Before the first turn: replays the entries that the previous run committed. */
  begin(): void {
    const { commit, persistence, projections } = this.#needs
    // A scan allocates no memory for bodies, which projections keep only of retained messages and other entries.
    for (const stored of persistence.scanLog()) {
      if (commit.applied + stored.count >= commit.index) break
      const run = stored.kind === 'activity' && stored.retain === undefined ? stored : stored.copy()
      projections.applyRun(run, commit.advanceApplied(run.count) + 1 - run.count)
      if (run.kind !== 'activity') projections.endApply()
    }
    while (commit.applied < commit.index) this.#applyCommitted()
  }

  tick(): void {
    const { time, news, linkRouter, timed } = this.#needs
    linkRouter.tick()
    if (!news.has && time.nowMs < this.#othersDeadlineMs()) return
    news.note()
    for (const component of timed) component.tick?.()
  }

  nextDeadlineMs(): number | undefined {
    if (this.#wantsAnother) return this.#needs.time.nowMs
    const nextMs = Math.min(this.#needs.linkRouter.nextDeadlineMs() ?? Infinity, this.#othersDeadlineMs())
    return nextMs === Infinity ? undefined : nextMs
  }

  #othersDeadlineMs(): number {
    const { news, timed, timedByTraffic } = this.#needs
    if (news.has) return earliestOf(timed)
    return Math.min(
      this.#housekeepingDueMs,
      news.hasTraffic ? earliestOf(timedByTraffic) : this.#trafficDueMs,
    )
  }

  end(): void {
    const { time, news, timed, timedByTraffic, retention, housekeeping, catchingUp } = this.#needs
    const { membership, acknowledgements, persistence, leaving } = this.#needs
    // A session's shared subscription must follow its membership in the log.
    this.#needs.groupJournal.flush()
    this.#needs.sessionJournal.flush()
    let isFull = news.has
    if (!isFull && retention.isDue) {
      // Periodic checks have no deadlines of their own, and run here.
      for (const component of timed) component.tick?.()
      isFull = true
    }
    if (!isFull && !news.hasTraffic && !this.#wantsAnother) {
      // An orphan's timeouts depend on the latencies that heartbeats measure.
      if (!this.#isAtRest) this.#housekeepingDueMs = earliestOf(this.#timedByNews)
      return
    }
    isFull ||= !this.#isAtRest || time.nowMs >= this.#housekeepingDueMs
    news.clear()
    if (isFull) housekeeping.beforeTraffic()
    const hasAppliedNews = this.#carryTraffic()
    isFull ||= hasAppliedNews || news.has
    if (isFull) {
      // Admits clients that were waiting for the log to catch up.
      catchingUp.advance()
      retention.tick()
    }
    // Reports must describe the state at the end of the turn.
    membership.tick()
    // At a root, that may have advanced the stable index, and there may be no further turn.
    acknowledgements.flush()
    if (isFull) housekeeping.afterTraffic()
    // Persists the changes from the steps above in this turn rather than the next.
    persistence.collect()
    if (isFull) {
      // Last, so that a shutdown completes only when everything is safe.
      leaving.advance()
      this.#isAtRest = housekeeping.areAtRest && !catchingUp.isWaiting
      this.#housekeepingDueMs = earliestOf(this.#timedByNews)
    }
    this.#trafficDueMs = earliestOf(timedByTraffic)
    this.#wantsAnother = this.#hasMoreTraffic() || (isFull && housekeeping.hasMore)
  }

  /** @returns whether anything but activities was applied */
  #carryTraffic(): boolean {
    const { sequencer, commit, uplink, intake, downlink, persistence } = this.#needs
    const { fanOut, acknowledgements, backpressure, tracing } = this.#needs
    // Coalesces local publishes into runs, for sequencing at a root and for forwarding elsewhere.
    uplink.takePublished()
    // A root sequences all input before any output leaves, so one clock request covers it all.
    sequencer.order()
    // Before HELD and ACK, which wait for this turn's change to be on the disk.
    persistence.collect()
    uplink.flush()
    intake.acknowledge()
    // After this turn's ACKs have been handled and its new entries appended.
    commit.advance()
    const hasAppliedNews = this.#applyCommitted()
    // Carries this turn's commit index, so that children deliver as early as we do.
    downlink.flush()
    // Clients get deliveries first, then the acknowledgements of their own messages.
    fanOut.flush()
    acknowledgements.flush()
    this.#needs.dispatcher.flush()
    this.#needs.members.flush()
    this.#needs.consumers.flush()
    this.#needs.adapter.flush()
    tracing.look()
    // Paused clients may continue now that entries have left the queue.
    backpressure.flush()
    return hasAppliedNews
  }

  #hasMoreTraffic(): boolean {
    const { queue, downlink, fanOut, sequencer, commit } = this.#needs
    return (
      // Applying an entry or closing a client may have published too late for this turn.
      queue.hasPublished ||
      this.#needs.sessionJournal.hasPending ||
      this.#needs.groupJournal.hasPending ||
      // An adapter has started or resumed a stream.
      this.#needs.adapter.hasMore ||
      downlink.hasMore ||
      fanOut.hasMore ||
      sequencer.hasMore ||
      commit.applied < commit.index
    )
  }

  /** @returns whether it was anything but activities */
  #applyCommitted(): boolean {
    const { commit, log, projections, membership } = this.#needs
    const from = commit.applied + 1
    const to = commit.advanceApplied(maxAppliedPerTurn)
    if (to < from) return false
    log.compact(from - 1)
    let isNews = false
    let index = from
    for (const run of log.runsBetween(from, to)) {
      projections.applyRun(run, index)
      index += run.count
      isNews ||= run.kind !== 'activity'
    }
    projections.endApply()
    membership.applied()
    return isNews
  }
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
