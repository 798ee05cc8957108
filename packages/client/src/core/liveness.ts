/**
 * Detects an unresponsive server: it must send something regularly, and must commit what the client publishes. Silence
 * does not count while this process is suspended or the socket is paused.
 */
import type { ClientLimits } from './options.js'

/** A timer that fires this late means that the process was suspended. */
const lateMs = 500
/** A paused client cannot see the server's PINGs, so it sends its own at this interval. */
const pausedPingEveryMs = 5_000
/** A PING is given this many round trips, as on server links: each TCP retransmission costs at least one. */
const roundTripsPerPing = 4

export type Verdict = { readonly is: 'ping' } | { readonly is: 'leave'; readonly why: string }

export class Liveness {
  readonly #limits: ClientLimits
  #heardMs = 0
  #pingedMs: number | undefined
  /** Since when messages have been in flight without any being acknowledged. */
  #waitingMs: number | undefined
  #isPaused = false
  /** While paused: when the last PING was sent. */
  #pausedPingMs = 0
  #roundTripMs = 0

  constructor(limits: ClientLimits) {
    this.#limits = limits
  }

  /** The time that the connection took to open is the estimate of its round trip. */
  connected(tookMs: number): void {
    this.#roundTripMs = tookMs
  }

  /** Resets the timeouts for a new connection. */
  begin(nowMs: number): void {
    this.heard(nowMs)
    this.#waitingMs = undefined
  }

  heard(nowMs: number): void {
    this.#heardMs = nowMs
    this.#pingedMs = undefined
  }

  sent(nowMs: number): void {
    this.#waitingMs ??= nowMs
  }

  /** Records an acknowledgement. `isInFlight` tells whether other messages are still unacknowledged. */
  progressed(isInFlight: boolean, nowMs: number): void {
    this.#waitingMs = isInFlight ? nowMs : undefined
  }

  /** Suspends the timeouts while the socket is not being read. */
  pause(nowMs: number): void {
    this.#isPaused = true
    this.#pausedPingMs = nowMs
  }

  resume(nowMs: number): void {
    this.#isPaused = false
    this.#restartTimeouts(nowMs)
  }

  /**
   * Call before each input, with the last requested deadline as `promisedMs`. If that is long past, the process was
   * suspended, and the timeouts restart.
   */
  wake(promisedMs: number | undefined, nowMs: number): void {
    if (promisedMs !== undefined && nowMs - promisedMs > lateMs) this.#restartTimeouts(nowMs)
  }

  nextDeadlineMs(): number {
    const pingDueMs = this.#isPaused ? this.#pausedPingMs + pausedPingEveryMs : Infinity
    return Math.min(this.#silenceDeadlineMs(), this.#ackDeadlineMs(), pingDueMs)
  }

  /** The action that is due now, if any: ping the server or leave it. */
  verdict(nowMs: number): Verdict | undefined {
    const { ackWaitMs, pingEveryMs } = this.#limits
    if (nowMs >= this.#ackDeadlineMs())
      return { is: 'leave', why: `no message was committed within ${ackWaitMs} ms` }
    if (this.#isPaused && nowMs >= this.#pausedPingMs + pausedPingEveryMs) {
      this.#pausedPingMs = nowMs
      return { is: 'ping' }
    }
    if (nowMs < this.#silenceDeadlineMs()) return undefined
    if (this.#pingedMs !== undefined)
      return { is: 'leave', why: `heartbeat timeout after ${pingEveryMs + this.#pongWaitMs()} ms` }
    this.#pingedMs = nowMs
    return { is: 'ping' }
  }

  /**
   * Call when the connection may be dead. Returns whether to send a PING: not if one is outstanding or reading is
   * paused.
   */
  shouldPingNow(nowMs: number): boolean {
    if (this.#isPaused || this.#pingedMs !== undefined) return false
    this.#pingedMs = nowMs
    return true
  }

  #silenceDeadlineMs(): number {
    if (this.#isPaused) return Infinity
    if (this.#pingedMs === undefined) return this.#heardMs + this.#limits.pingEveryMs
    // The timeout runs from the PING, since an idle server need not send anything.
    return this.#pingedMs + this.#pongWaitMs()
  }

  #pongWaitMs(): number {
    const { pingEveryMs, silenceLimitMs, connectAtMostMs } = this.#limits
    // Capped, since a slow connect may have other causes than distance.
    const forDistanceMs = Math.min(Math.ceil(roundTripsPerPing * this.#roundTripMs), connectAtMostMs)
    return Math.max(pingEveryMs, silenceLimitMs - pingEveryMs, forDistanceMs)
  }

  #ackDeadlineMs(): number {
    if (this.#isPaused || this.#waitingMs === undefined) return Infinity
    return this.#waitingMs + this.#limits.ackWaitMs
  }

  #restartTimeouts(nowMs: number): void {
    this.heard(nowMs)
    if (this.#waitingMs !== undefined) this.#waitingMs = nowMs
  }
}
