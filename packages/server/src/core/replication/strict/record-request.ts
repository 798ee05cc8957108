/**
 * One read or write of the cluster record, which any clock can serve. It goes to the clock that answered last, and to
 * all others if that one fails or is slow, so a silent clock delays no failover. A clock that has failed is asked again
 * until one has succeeded or all have failed. Repeating a write is safe, because it is a compare-and-set.
 */
import type { ClockAddress } from '@jwp/protocol'
import type { RecordWrite } from '@jwp/protocol/internal'
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import type { Timers } from '../links/timers.js'
import type { StrictState } from '../log/store-change.js'
import type { Persistence } from '../storage/persistence.js'
import type { ClockTimeout } from '../time/clock-timeout.js'
import type { RoleKeeper } from '../tree/role.js'

/**
 * Reads or writes the strict-mode record (term, root and members), on a connection of its own to each clock. Answered by
 * `record-answered`, if at all.
 */
export interface RecordEffect {
  readonly type: 'ask-record'
  /** Undefined if the record's home is a file. This server then holds a lock beside it, from now until it ends. */
  readonly clock: ClockAddress | undefined
  readonly nonce: number
  /** The cluster's id, unless it runs with `--strict`. */
  readonly cluster: string | undefined
  readonly write: RecordWrite | undefined
  /** Replace a connection that may be dead, as in `ask-clock`. */
  readonly anew: boolean
}

export interface RecordClock {
  /** Undefined for the record's file. */
  readonly address: ClockAddress | undefined
  readonly timeout: ClockTimeout
}

export interface RecordRequestNeeds extends Pick<Shared, 'options' | 'time'> {
  readonly outbox: Effects<RecordEffect>
  readonly timers: Pick<Timers, 'attachTimeoutMs' | 'clockTimeoutMs'>
  readonly persistence: Pick<Persistence, 'onceStored'>
  readonly role: Pick<RoleKeeper, 'parentLink'>
  readonly nextNonce: () => number
}

/** The request's progress at one clock. */
interface Attempt {
  readonly clock: RecordClock
  /** Set while the answer is awaited. */
  nonce: number | undefined
  askedMs: number
  /** When the answer is overdue, or else when the clock is asked next. */
  dueMs: number
  hasFailed: boolean
}

export class RecordRequest {
  readonly startedMs: number
  readonly #attempts: readonly Attempt[]
  #failure: string | undefined

  /**
   * @param clocks the first is asked at once
   * @param known the term and version that this server knows. An older answer shows that the record was rolled back
   */
  constructor(
    private readonly needs: RecordRequestNeeds,
    clocks: readonly RecordClock[],
    readonly write: RecordWrite | undefined,
    readonly known: StrictState,
    private readonly cluster: string | undefined,
  ) {
    this.startedMs = needs.time.nowMs
    const dueMs = this.startedMs + needs.timers.clockTimeoutMs()
    this.#attempts = clocks.map((clock) => ({ clock, nonce: undefined, askedMs: 0, dueMs, hasFailed: false }))
    this.#send(this.#attempts[0]!)
  }

  /** Why the request has failed, once it has at every clock. */
  get failure(): string | undefined {
    return this.#attempts.every(({ hasFailed }) => hasFailed) ? this.#failure : undefined
  }

  /** @returns the clock, if this answer is a success for this request */
  answered(nonce: number, info: string | undefined): RecordClock | undefined {
    const attempt = this.#attempts.find((each) => each.nonce === nonce)
    if (attempt === undefined) return undefined
    if (info === undefined) {
      attempt.clock.timeout.served(this.needs.time.nowMs - attempt.askedMs)
      return attempt.clock
    }
    this.#failure = this.#fail(attempt, info)
    return undefined
  }

  tick(): void {
    const { time, role } = this.needs
    for (const attempt of this.#attempts) {
      if (attempt.nonce === undefined || time.nowMs < attempt.dueMs) continue
      attempt.clock.timeout.timedOut()
      const failure = this.#fail(
        attempt,
        `no answer within ${Math.round(attempt.dueMs - attempt.askedMs)} ms`,
      )
      // A clock's own report says more than a timeout.
      this.#failure ??= failure
    }
    if (this.failure !== undefined) return
    // Repeating a claim after this server has found a parent could depose a working root.
    const mayRepeat = this.write === undefined || role.parentLink === undefined
    for (const attempt of this.#attempts) {
      if (attempt.nonce !== undefined || time.nowMs < attempt.dueMs) continue
      if (mayRepeat || !attempt.hasFailed) this.#send(attempt)
      else attempt.dueMs = Infinity
    }
  }

  nextDeadlineMs(): number {
    return Math.min(...this.#attempts.map(({ dueMs }) => dueMs))
  }

  #send(attempt: Attempt): void {
    const { time, timers, outbox, persistence, nextNonce } = this.needs
    const { address: clock, timeout } = attempt.clock
    const { write, cluster } = this
    const nonce = (attempt.nonce = nextNonce())
    attempt.askedMs = time.nowMs
    attempt.dueMs = time.nowMs + timeout.timeoutMs(timers.attachTimeoutMs())
    // The connection to a clock that was not in use may have died in an earlier fault.
    const anew = timeout.isSilent || (attempt !== this.#attempts[0] && !attempt.hasFailed)
    const send = (): void => outbox.push({ type: 'ask-record', clock, nonce, cluster, write, anew })
    // Before creating the cluster record, store its key on disk. If a crash lost the key, the record could never be
    // updated.
    if (write?.ifVersion === 0) persistence.onceStored(send)
    else send()
  }

  #fail(attempt: Attempt, info: string): string {
    const { time, options } = this.needs
    attempt.nonce = undefined
    attempt.hasFailed = true
    attempt.dueMs = Math.max(time.nowMs, attempt.askedMs + options.timing.heartbeatEveryMs)
    for (const other of this.#attempts)
      if (other.nonce === undefined && !other.hasFailed) other.dueMs = time.nowMs
    const { address } = attempt.clock
    return `cannot use the record ${address === undefined ? 'on this machine' : `at the clock ${address.host}:${address.port}`}: ${info}`
  }
}
