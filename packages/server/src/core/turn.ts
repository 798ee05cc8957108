/**
 * One turn: inputs are handled one by one, and then the turn ends. What came in during the turn leaves in one piece per
 * receiver, in the order of the steps below.
 */
import type { Housekeeping } from './broker/housekeeping.js'
import type { Acknowledgements } from './broker/publishing/acknowledgements.js'
import type { CatchingUp } from './broker/sessions/catching-up.js'
import type { FanOut } from './broker/delivery/fan-out.js'
import type { Backpressure } from './broker/publishing/backpressure.js'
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
import type { TurnNews } from './turn-news.js'
import type { TurnTime } from './turn-time.js'
import type { Tracing } from './broker/monitoring/tracing.js'

/** A turn must stay short, or heartbeats wait behind it and neighbours take a busy server for a dead one. */
const maxAppliedPerTurn = 8_192

/** A piece that does something by itself when a time has come. */
export interface Timed {
  tick?(): void
  /** When it wants to be called next; undefined: only when something comes in. */
  nextDeadlineMs?(): number | undefined
}

export interface TurnNeeds {
  readonly time: TurnTime
  readonly news: Pick<TurnNews, 'note' | 'has' | 'hasTraffic' | 'clear'>
  /** Heartbeats and silence: all that happens in an idle network. */
  readonly linkRouter: Pick<LinkRouter, 'tick' | 'nextDeadlineMs'>
  /** All others, in the order in which they are called. */
  readonly timed: readonly Timed[]
  /** Those of them whose deadlines traffic can bring forward. The simulator tells when one is missing. */
  readonly timedByTraffic: readonly Timed[]
  readonly housekeeping: Pick<Housekeeping, 'beforeTraffic' | 'afterTraffic' | 'hasMore' | 'areAtRest'>
  readonly log: Pick<Log, 'runsBetween'>
  readonly queue: Pick<OutboundQueue, 'hasPublished'>
  readonly sequencer: Pick<Sequencer, 'order' | 'hasMore'>
  readonly commit: Pick<Commit, 'index' | 'applied' | 'advance' | 'advanceApplied'>
  readonly uplink: Pick<Uplink, 'flush' | 'takePublished'>
  readonly intake: Pick<LogIntake, 'acknowledge'>
  readonly downlink: Pick<Downlink, 'flush' | 'hasMore'>
  readonly retention: Pick<Retention, 'isDue' | 'tick'>
  readonly projections: Pick<LogProjections, 'applyRun' | 'endApply'>
  readonly persistence: Pick<Persistence, 'collect'>
  readonly membership: Pick<Membership, 'applied' | 'tick'>
  readonly leaving: Pick<Leaving, 'advance'>
  readonly fanOut: Pick<FanOut, 'flush' | 'hasMore'>
  readonly acknowledgements: Pick<Acknowledgements, 'flush'>
  readonly backpressure: Pick<Backpressure, 'flush'>
  readonly catchingUp: Pick<CatchingUp, 'advance' | 'isWaiting'>
  readonly tracing: Pick<Tracing, 'look'>
}

export class Turn {
  readonly #needs: TurnNeeds
  /** More is ready than one turn may do: another one is wanted at once. */
  #wantsAnother = false
  readonly #timedByNews: readonly Timed[]
  /** When the first of those wants to be called, as of the last whole turn. */
  #housekeepingDueMs = Infinity
  /** The same of the others, as of the last turn that brought anything. */
  #trafficDueMs = Infinity
  /** As of the last whole turn, traffic alone gives the housekeeping nothing to do. */
  #isAtRest = false

  constructor(needs: TurnNeeds) {
    this.#needs = needs
    this.#timedByNews = needs.timed.filter((piece) => !needs.timedByTraffic.includes(piece))
  }

  /** For checkers. */
  get timed(): readonly Timed[] {
    return this.#needs.timed
  }

  /** Before the first turn: what the run before has committed is applied again. */
  begin(): void {
    const { commit } = this.#needs
    while (commit.applied < commit.index) this.#applyCommitted()
  }

  tick(): void {
    const { time, news, linkRouter, timed } = this.#needs
    linkRouter.tick()
    if (!news.has && time.nowMs < this.#othersDeadlineMs()) return
    news.note()
    for (const piece of timed) piece.tick?.()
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
    let isWhole = news.has
    if (!isWhole && retention.isDue) {
      // Once in a while: what looks at something now and then has no deadline for it.
      for (const piece of timed) piece.tick?.()
      isWhole = true
    }
    if (!isWhole && !news.hasTraffic && !this.#wantsAnother) {
      // How long an orphan waits follows the latencies that heartbeats measure.
      if (!this.#isAtRest) this.#housekeepingDueMs = earliestOf(this.#timedByNews)
      return
    }
    isWhole ||= !this.#isAtRest || time.nowMs >= this.#housekeepingDueMs
    news.clear()
    if (isWhole) housekeeping.beforeTraffic()
    const hasAppliedNews = this.#carryTraffic()
    isWhole ||= hasAppliedNews || news.has
    if (isWhole) {
      // Clients that waited for the log may come in.
      catchingUp.advance()
      retention.tick()
    }
    // What others are sent describes the state at the end of the turn.
    membership.tick()
    // At a root that may have moved the stable index, and no other turn need follow.
    acknowledgements.flush()
    if (isWhole) housekeeping.afterTraffic()
    // What the steps above have changed is stored with this turn, not with the next.
    persistence.collect()
    if (isWhole) {
      // Last: gone only if really everything is safe.
      leaving.advance()
      this.#isAtRest = housekeeping.areAtRest && !catchingUp.isWaiting
      this.#housekeepingDueMs = earliestOf(this.#timedByNews)
    }
    this.#trafficDueMs = earliestOf(timedByTraffic)
    this.#wantsAnother = this.#hasMoreTraffic() || (isWhole && housekeeping.hasMore)
  }

  /** @returns whether anything but activities was applied */
  #carryTraffic(): boolean {
    const { sequencer, commit, uplink, intake, downlink, persistence } = this.#needs
    const { fanOut, acknowledgements, backpressure, tracing } = this.#needs
    // What our clients have published becomes runs: at a root it is ready for its places then, elsewhere to go up.
    uplink.takePublished()
    // A root gives indexes to all that came in, before anything of this turn leaves: one request to the clock for all.
    sequencer.order()
    // Before HELD and ACK, which wait for this turn's change to be on the disk.
    persistence.collect()
    uplink.flush()
    intake.acknowledge()
    // After this turn's acknowledgements of the children have come in, and what is ordered now is in the log.
    commit.advance()
    const hasAppliedNews = this.#applyCommitted()
    // With the commit index of this turn, so that children deliver as early as we do.
    downlink.flush()
    // Clients hear of what is applied first, and then what has become of their own messages.
    fanOut.flush()
    acknowledgements.flush()
    tracing.look()
    // Paused clients may continue now that entries have left the queue.
    backpressure.flush()
    return hasAppliedNews
  }

  #hasMoreTraffic(): boolean {
    const { queue, downlink, fanOut, sequencer, commit } = this.#needs
    return (
      // What was applied, or a client that left, may have published: too late to be ordered, or to go up, in this turn.
      queue.hasPublished ||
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

/** `Infinity`: none of them wants to be called. */
function earliestOf(pieces: readonly Timed[]): number {
  let nextMs = Infinity
  for (let k = 0; k < pieces.length; k++) {
    const wantedMs = pieces[k]!.nextDeadlineMs?.()
    if (wantedMs !== undefined && wantedMs < nextMs) nextMs = wantedMs
  }
  return nextMs
}
