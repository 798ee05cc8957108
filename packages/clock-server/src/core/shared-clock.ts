/**
 * One replica of a replicated clock server. As the leader it issues timestamps, and as a standby it redirects clients
 * to the leader.
 *
 * Timestamps are issued only below an upper bound (the ceiling), which is part of the shared lease record. Only the
 * clock that last wrote that record can raise the ceiling, and each new leader starts at the previous one's. So no
 * timestamp is issued twice, despite pauses and lost messages. Monotonicity across clients also depends on the lease:
 * see `leadership.ts`.
 */
import type { ClockMessage, Timestamp } from '@jwp/protocol'
import {
  ClockCore,
  defaultClockCoreOptions,
  type AskerId,
  type ClockEffect,
  type ClockInput,
} from './clock-core.js'
import type { LeadershipEffect, LeadershipInput, Moment } from './leadership-facts.js'
import { Leadership, type LeadershipOptions } from './leadership.js'

export type SharedClockInput =
  Extract<ClockInput, { type: 'request' } | { type: 'asker-gone' }> | LeadershipInput

export type SharedClockEffect = Extract<ClockEffect, { type: 'answer' }> | LeadershipEffect

type Request = Extract<SharedClockInput, { type: 'request' }>

export interface SharedClockState {
  readonly last: Timestamp
  readonly ceiling: Timestamp
  readonly served: number
  readonly refused: number
  readonly waiting: number
}

export class SharedClock {
  readonly leadership: Leadership
  readonly #options: LeadershipOptions
  /**
   * Issues the timestamps of the current leadership term. Undefined unless this clock wrote the latest lease record.
   */
  #clock: ClockCore | undefined
  /** Counters carried over from this clock's earlier terms as leader. */
  #served = 0
  #refused = 0
  #notLeader = 0
  /** Timestamp requests that wait for this clock to renew or acquire the lease after an idle period. */
  #held: Request[] = []

  constructor(options: LeadershipOptions) {
    this.#options = options
    this.leadership = new Leadership(options)
  }

  handle(input: SharedClockInput, now: Moment): readonly SharedClockEffect[] {
    if (input.type === 'request') return [...this.leadership.needed(now), ...this.#request(input, now)]
    if (input.type === 'asker-gone') {
      this.#held = this.#held.filter(({ asker }) => asker !== input.asker)
      this.#clock?.handle(input, now.unixMs)
      return []
    }
    const effects: SharedClockEffect[] = [...this.leadership.handle(input, now)]
    this.#follow(effects, now)
    for (const request of this.#held.splice(0)) effects.push(...this.#request(request, now))
    return effects
  }

  nextDeadlineMs(): number | undefined {
    return this.leadership.nextDeadlineMs()
  }

  /** The clock's counters and bounds, for `/status`. */
  get state(): SharedClockState {
    const { last, ceiling, served, refused, waiting } = this.#clock?.state ?? {
      last: 0,
      ceiling: 0,
      served: 0,
      refused: 0,
      waiting: 0,
    }
    return { last, ceiling, waiting, served: this.#served + served, refused: this.#refused + refused }
  }

  /** The number of requests answered with NOT_LEADER. */
  get sentOn(): number {
    return this.#notLeader
  }

  #request(input: Request, now: Moment): SharedClockEffect[] {
    if (this.#clock !== undefined && this.leadership.mayServe(now))
      return this.#execute(this.#clock.handle(input, now.unixMs), now)
    if (!this.leadership.isWaking(now) || this.#held.length >= defaultClockCoreOptions.maxWaiting)
      return [this.#redirect(input.asker, input.request.nonce, now)]
    this.#held.push(input)
    return []
  }

  /**
   * Creates the `ClockCore` when this clock becomes leader, passes it each newly stored upper bound on timestamps, and
   * discards it when the term ends.
   */
  #follow(effects: SharedClockEffect[], now: Moment): void {
    const { ceiling } = this.leadership
    // Once the lease has expired, answer waiting requests with NOT_LEADER. Waiting for a possible renewal would take
    // too long.
    if (this.#clock !== undefined && !this.leadership.mayServe(now)) this.#dismiss(this.#clock, effects, now)
    if (ceiling === undefined) return this.#retire()
    const core = (this.#clock ??= this.#begin())
    if (ceiling > core.state.ceiling)
      effects.push(...this.#execute(core.handle({ type: 'ceiling-persisted', ceiling }, now.unixMs), now))
  }

  #begin(): ClockCore {
    return new ClockCore({
      ...defaultClockCoreOptions,
      // Reserve timestamps for one lease duration ahead, as `Leadership` does when it renews the lease.
      ceilingStepMs: this.#options.leaseMs,
      ceiling: this.leadership.beganAt,
    })
  }

  #retire(): void {
    this.#served += this.#clock?.state.served ?? 0
    this.#refused += this.#clock?.state.refused ?? 0
    this.#clock = undefined
  }

  #dismiss(core: ClockCore, effects: SharedClockEffect[], now: Moment): void {
    for (const { asker, nonce } of core.dismissWaiting()) effects.push(this.#redirect(asker, nonce, now))
  }

  #redirect(asker: AskerId, nonce: number, now: Moment): Extract<ClockEffect, { type: 'answer' }> {
    this.#notLeader++
    const leader = this.leadership.leaderAt(now)
    const message: ClockMessage =
      leader === undefined ? { type: 'NOT_LEADER', nonce } : { type: 'NOT_LEADER', nonce, leader }
    return { type: 'answer', asker, message }
  }

  #execute(effects: readonly ClockEffect[], now: Moment): SharedClockEffect[] {
    return effects.flatMap<SharedClockEffect>((effect) =>
      effect.type === 'answer' ? [effect] : this.leadership.want(effect.ceiling, now),
    )
  }
}
