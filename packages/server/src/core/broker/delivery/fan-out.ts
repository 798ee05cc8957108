/**
 * Delivers the applied log at the end of each turn. Up-to-date subscribers share one buffer. Slow ones read from the
 * log at their own pace, so nothing is dropped or queued in memory for them.
 */
import { earliest } from '../../base/earliest.js'
import type { ControlEvents } from './control-events.js'
import type { Replays } from './replays.js'
import type { StreamReader } from './stream-reader.js'
import type { DeliveryParts } from './parts.js'

export interface FanOutNeeds extends DeliveryParts {
  readonly reader: Pick<StreamReader, 'beginTurn' | 'read'>
  readonly replays: Pick<Replays, 'count' | 'flush' | 'nextStepMs'>
  readonly control: Pick<ControlEvents, 'sendOnline' | 'sendPosition'>
}

export class FanOut {
  #hasMore = false
  #nextDeliveryMs = 0
  /** The applied index at the previous delivery. */
  #appliedBefore = 0
  /** Where in the list of streams the next delivery begins, so that those left for lack of budget come first. */
  #start = 0

  constructor(private readonly needs: FanOutNeeds) {}

  /** A writable stream is still behind: schedule another turn at once. */
  get hasMore(): boolean {
    return this.#hasMore
  }

  flush(): void {
    const { log, commit, time, options, streams, replays, reader, control, turnBudget } = this.needs
    this.#hasMore = false
    streams.forgetSettledTimes()
    if (options.timing.deliverEveryMs > 0) {
      if (time.nowMs < this.#nextDeliveryMs) return
      this.#nextDeliveryMs = time.nowMs + options.timing.deliverEveryMs
    }
    // Replays first, so that a stream can continue with live messages in the same turn.
    replays.flush()
    this.#hasMore = (replays.nextStepMs ?? Infinity) <= time.nowMs
    streams.splitOffLagging(log.base)
    streams.splitOffSmallWindows(commit.applied)
    reader.beginTurn()
    const all = [...streams.all]
    const start = this.#start
    this.#start = 0
    let backlogs: 'none' | 'some read' | 'some left' = 'none'
    for (let k = 0; k < all.length; k++) {
      const stream = all[(start + k) % all.length]!
      if (streams.isStuck(stream)) continue
      if (stream.isListDue) control.sendOnline(stream)
      // A fleet that resumes has a backlog per device.
      const isBacklog =
        stream.cursor < Math.min(this.#appliedBefore, commit.applied) && stream.clients.size === 1
      if (isBacklog && backlogs !== 'none' && turnBudget.isSpent) {
        if (backlogs === 'some read') this.#start = (start + k) % all.length
        backlogs = 'some left'
        this.#hasMore = true
        continue
      }
      if (isBacklog) backlogs = 'some read'
      if (stream.cursor < commit.applied) {
        const canContinue = reader.read(stream, commit.applied, stream.cursor < this.#appliedBefore)
        stream.times.wrote(stream.cursor, time.nowMs)
        if (canContinue && stream.cursor < commit.applied && !streams.isStuck(stream)) this.#hasMore = true
      }
      if (stream.positionDueMs !== undefined && time.nowMs >= stream.positionDueMs)
        control.sendPosition(stream)
    }
    streams.unite(log.base)
    this.#appliedBefore = commit.applied
  }

  nextDeadlineMs(): number | undefined {
    const { commit, options, streams, replays } = this.needs
    const isPaced = options.timing.deliverEveryMs > 0
    if (isPaced && replays.count > 0) return this.#nextDeliveryMs
    let nextMs = replays.nextStepMs
    for (const stream of streams.all) {
      if (streams.isStuck(stream)) continue
      const { cursor, positionDueMs } = stream
      if (isPaced && cursor < commit.applied) return this.#nextDeliveryMs
      if (positionDueMs !== undefined) nextMs = earliest(nextMs, positionDueMs)
    }
    return nextMs !== undefined && isPaced ? Math.max(nextMs, this.#nextDeliveryMs) : nextMs
  }
}
