/**
 * Hybrid time, which a root uses for timestamps while no clock answers.
 *
 * `time.nowMs` is monotonic. The wall clock may be days off, be set, or advance while the monotonic clock is stopped
 * (during a suspend). So hybrid time continues from log time, as observed in clock grants or in the timestamps of this
 * server's entries. It follows the wall clock forward, but never back.
 */
import { unixMsOfTimestamp, type LogRun, type PublisherId, type Timestamp } from '@jwp/protocol'
import { numberAt, publisherAt, publisherEnd, timestampAt } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { Log } from '../log/log.js'

/** A skew between the wall clock and log time above this is reported. */
const skewThresholdMs = 60_000
/** A skew is reported again only after it has fallen below this. */
const skewResetMs = 30_000
/** Smaller wall clock jumps are not logged. */
const jumpThresholdMs = 10_000

export interface Times {
  /** The wall clock, in Unix milliseconds. */
  readonly machineMs: number
  /**
   * The current time according to the log's timestamps, extrapolated by the monotonic clock. Undefined until it has
   * been observed.
   */
  readonly logMs: number | undefined
}

export interface WallClockNeeds extends Pick<Shared, 'outbox' | 'self' | 'time'> {
  readonly log: Pick<Log, 'lastTimestamp'>
}

export class WallClock {
  /** The wall clock's offset from `time.nowMs`. */
  #machineMs = 0
  /** The offset of hybrid time from `time.nowMs`. */
  #hybridMs = 0
  /** The offset of log time from `time.nowMs`, as last observed. */
  #logMs: number | undefined
  /**
   * An entry of this server that is on its way to the root. The timestamp that it gets shows the cluster's current
   * time.
   */
  #probe: { readonly n: number; readonly sentMs: number } | undefined
  #isSkewReported = false

  constructor(private readonly needs: WallClockNeeds) {}

  get times(): Times {
    const { nowMs } = this.needs.time
    return {
      machineMs: nowMs + this.#machineMs,
      logMs: this.#logMs === undefined ? undefined : nowMs + this.#logMs,
    }
  }

  /** The time that a root uses for timestamps while no clock server answers, in Unix milliseconds. */
  get hybridMs(): number {
    return this.needs.time.nowMs + this.#hybridMs
  }

  /** The wall clock has diverged from the monotonic clock. @returns how far it has jumped forward */
  shows(unixMs: number): number {
    const before = this.#machineMs
    this.#machineMs = unixMs - this.needs.time.nowMs
    const byMs = this.#machineMs - before
    if (byMs > 0) {
      // The wall clock has jumped forward. If it was behind hybrid time (the fallback for timestamps without a clock
      // server), the jump may be a correction, so advance hybrid time no further than the new reading. Otherwise assume
      // that the machine was suspended, and advance by the whole jump.
      if (this.#hybridMs > before) this.#hybridMs = Math.max(this.#hybridMs, this.#machineMs)
      else this.#hybridMs += byMs
    }
    // Discard the estimate of the log's current time. It relies on the monotonic clock, which stops during a suspend.
    this.#logMs = undefined
    this.#probe = undefined
    if (Math.abs(byMs) >= jumpThresholdMs) this.needs.outbox.report({ event: 'calendar-jumped', byMs })
    return byMs
  }

  /**
   * Sets log time and hybrid time from the timestamps that the clock server has granted. Hybrid time is left unchanged
   * if the grant directly follows the log's last timestamp, since the clock may then be behind and merely counting on
   * from there.
   */
  granted(start: Timestamp): void {
    this.#logMs = unixMsOfTimestamp(start) - this.needs.time.nowMs
    if (start > this.needs.log.lastTimestamp + 1) this.#hybridMs = this.#logMs
    this.#compare()
  }

  /** One of our entries was submitted for sequencing. */
  published(publisher: PublisherId, n: number): void {
    const { self, time } = this.needs
    if (publisher !== self.publisher) return
    // The log's current time is estimated from the timestamp that one of our entries gets. If that entry has been in
    // flight for too long, the estimate would be imprecise, so use this one instead.
    const isLate = this.#probe !== undefined && time.nowMs - this.#probe.sentMs > skewResetMs
    if (this.#probe === undefined || isLate) this.#probe = { n, sentMs: time.nowMs }
  }

  /** Entries sequenced by another server were appended to our log. */
  received(run: LogRun): void {
    if (run.kind === 'marker') return
    for (let k = 0; k < run.count && this.#probe !== undefined;) {
      const end = publisherEnd(run, k)
      const probed = k + this.#probe.n - numberAt(run, k)
      if (publisherAt(run, k) === this.needs.self.publisher && probed >= k && probed < end)
        this.#answered(timestampAt(run, probed))
      k = end
    }
    this.#noLessThan(run.lastTimestamp)
  }

  /**
   * Updates the estimate of the cluster's time from the timestamp of our entry `#probe`, which was assigned between its
   * sending and now.
   */
  #answered(timestamp: Timestamp): void {
    const { nowMs } = this.needs.time
    const unixMs = unixMsOfTimestamp(timestamp)
    const leastMs = unixMs - nowMs
    const mostMs = unixMs - this.#probe!.sentMs
    this.#probe = undefined
    this.#logMs = Math.min(mostMs, Math.max(leastMs, this.#logMs ?? this.#machineMs))
    this.#hybridMs = this.#logMs
    this.#compare()
  }

  /** An entry is sequenced before it arrives, so its timestamp is a lower bound on log time. */
  #noLessThan(timestamp: Timestamp): void {
    const leastMs = unixMsOfTimestamp(timestamp) - this.needs.time.nowMs
    if (leastMs > (this.#logMs ?? this.#machineMs)) {
      this.#logMs = leastMs
      this.#hybridMs = Math.max(this.#hybridMs, leastMs)
      this.#compare()
    }
  }

  #compare(): void {
    const aheadMs = this.#machineMs - this.#logMs!
    if (Math.abs(aheadMs) < skewResetMs) this.#isSkewReported = false
    if (Math.abs(aheadMs) <= skewThresholdMs || this.#isSkewReported) return
    this.#isSkewReported = true
    this.needs.outbox.report({ event: 'time-differs', aheadMs })
  }
}
