/**
 * Simulates replicated clocks and their shared store, step by step. The test controls delivery, loss, pauses and clock
 * drift. Every grant is checked against all earlier ones.
 */
import { timestampAtUnixMs } from '@jwp/protocol'
import {
  SharedClock,
  type LeaseView,
  type Moment,
  type SharedClockEffect,
  type SharedClockInput,
} from '@jwp/clock-server/core'

export const leaseMs = 1_000
export const someday = Date.UTC(2026, 0, 1)

type Call = Extract<SharedClockEffect, { type: 'read-lease' | 'write-lease' }>
type Answer = Extract<SharedClockInput, { type: 'lease-read' | 'lease-written' | 'lease-refused' }>

interface Member {
  core: SharedClock
  /** The store call in flight, with its answer once it has been executed. */
  call: { readonly call: Call; answer?: Answer } | undefined
  isPaused: boolean
  /** The speed of the member's monotonic clock relative to real time. */
  readonly rate: number
  /** The offsets of the member's monotonic clock and wall clock. */
  monotonicOffsetMs: number
  wallOffsetMs: number
}

export interface Violation {
  readonly promise: 'once' | 'rises' | 'above what the asker has' | 'below the ceiling'
  readonly told: string
}

export class SimulatedClocks {
  readonly members: Member[]
  readonly violations: Violation[] = []
  readonly grants: { readonly start: number; readonly end: number }[] = []
  /** The leadership events reported, each prefixed with its member's index. */
  readonly reports: string[] = []
  view: LeaseView = { revision: 0, record: undefined }
  nowMs = 0
  /** Writes whose sender has given up on them, and that may still arrive. */
  readonly #delayedWrites: Call[] = []
  #runs = 0
  #highest = 0
  #highestCeiling = 0

  readonly #mayIdle: boolean

  constructor(rates: readonly number[], mayIdle = false) {
    this.#mayIdle = mayIdle
    this.members = rates.map((rate) => ({
      core: this.#newCore(),
      call: undefined,
      isPaused: false,
      rate,
      monotonicOffsetMs: 0,
      wallOffsetMs: 0,
    }))
    for (const i of rates.keys()) this.#handle(i, { type: 'start' })
  }

  moment(i: number): Moment {
    const { rate, monotonicOffsetMs, wallOffsetMs } = this.members[i]!
    return {
      steadyMs: 5_000 + this.nowMs * rate + monotonicOffsetMs,
      unixMs: Math.floor(someday + this.nowMs + wallOffsetMs),
    }
  }

  isLeading(i: number): boolean {
    return this.members[i]!.core.leadership.isLeading(this.moment(i))
  }

  leaders(): number[] {
    return [...this.members.keys()].filter((i) => this.isLeading(i))
  }

  tick(i: number): void {
    if (!this.members[i]!.isPaused) this.#handle(i, { type: 'tick' })
  }

  /** Executes this clock's pending call at the store, without delivering the answer yet. */
  arrive(i: number): void {
    const call = this.members[i]!.call
    if (call !== undefined) call.answer ??= this.#execute(call.call)
  }

  /** Delivers the store's answer to this clock. */
  answer(i: number): void {
    const member = this.members[i]!
    const answer = member.call?.answer
    if (answer === undefined || member.isPaused) return
    member.call = undefined
    this.#handle(i, answer)
  }

  /** Times out the clock's store call, which may have been executed or may still be. */
  giveUp(i: number): void {
    const member = this.members[i]!
    if (member.call === undefined || member.isPaused) return
    this.#abandonCall(member)
    this.#handle(i, { type: 'store-failed', info: 'no answer' })
  }

  /** Executes the oldest write whose sender has timed out. */
  deliverDelayedWrite(): void {
    const call = this.#delayedWrites.shift()
    if (call !== undefined) this.#execute(call)
  }

  /** The process dies, and another one takes its place. */
  crash(i: number): void {
    const member = this.members[i]!
    this.#abandonCall(member)
    member.isPaused = false
    member.core = this.#newCore()
    this.#handle(i, { type: 'start' })
  }

  release(i: number): void {
    if (!this.members[i]!.isPaused) this.#handle(i, { type: 'release' })
  }

  /**
   * Requests `count` timestamps above `atLeast` from clock `i`. Returns the last one, or undefined if it grants no new
   * highest timestamp immediately.
   */
  ask(i: number, count: number, atLeast = 0): number | undefined {
    if (this.members[i]!.isPaused) return undefined
    const before = this.#highest
    this.#handle(i, { type: 'request', asker: 1, request: { type: 'TIME', nonce: 1, count, atLeast } })
    return this.#highest > before ? this.#highest : undefined
  }

  /** Runs all clocks in steps of 10 ms. Those listed in `cut` cannot reach the store. */
  run(ms: number, { cut = [] as readonly number[], asks = true } = {}): void {
    for (let passed = 0; passed < ms; passed += 10) {
      this.nowMs += 10
      for (const i of this.members.keys()) {
        const { core } = this.members[i]!
        const deadline = core.nextDeadlineMs()
        if (deadline !== undefined && this.moment(i).steadyMs >= deadline) this.tick(i)
        if (cut.includes(i)) this.giveUp(i)
        else {
          this.arrive(i)
          this.answer(i)
        }
        if (asks) this.ask(i, 7)
      }
    }
  }

  #newCore(): SharedClock {
    const run = ++this.#runs
    return new SharedClock({
      id: `run ${run}`,
      place: { host: 'clock', port: run },
      leaseMs,
      mayIdle: this.#mayIdle,
    })
  }

  #abandonCall(member: Member): void {
    if (member.call?.call.type === 'write-lease' && member.call.answer === undefined)
      this.#delayedWrites.push(member.call.call)
    member.call = undefined
  }

  #execute(call: Call): Answer {
    if (call.type === 'read-lease') return { type: 'lease-read', view: this.view }
    if (call.ifRevision !== this.view.revision) return { type: 'lease-refused', view: this.view }
    this.view = { revision: this.view.revision + 1, record: call.record }
    this.#highestCeiling = Math.max(this.#highestCeiling, call.record.ceiling)
    return { type: 'lease-written', revision: this.view.revision }
  }

  #handle(i: number, input: SharedClockInput): void {
    const member = this.members[i]!
    for (const effect of member.core.handle(input, this.moment(i))) {
      if (effect.type === 'read-lease' || effect.type === 'write-lease') {
        if (member.call !== undefined) throw new Error('the store is asked two things at a time')
        member.call = { call: effect }
      } else if (effect.type === 'report') this.reports.push(`${i} ${effect.event.event}`)
      else if (effect.type === 'answer' && effect.message.type === 'GRANT') {
        const { start, count } = effect.message
        const atLeast = input.type === 'request' ? input.request.atLeast : 0
        this.#checkGrant(start, start + count - 1, atLeast, `clock ${i} at ${this.nowMs}`)
      }
    }
  }

  #checkGrant(start: number, end: number, atLeast: number, who: string): void {
    const report = (promise: Violation['promise']): void => {
      this.violations.push({ promise, told: `${who} grants ${start} to ${end}, highest ${this.#highest}` })
    }
    if (this.grants.some((other) => start <= other.end && other.start <= end)) report('once')
    if (start <= this.#highest) report('rises')
    if (start <= atLeast) report('above what the asker has')
    if (end >= this.#highestCeiling) report('below the ceiling')
    this.grants.push({ start, end })
    this.#highest = Math.max(this.#highest, end)
  }
}

/** The timestamp for a true simulation time, without any member's drift. */
export const timestampAt = (nowMs: number): number => timestampAtUnixMs(someday + nowMs)
