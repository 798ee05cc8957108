/**
 * Finds a server and fails over to the next one. This is the only component that changes the connection phase. It does
 * not handle the commands on a connection.
 */
import { Random, type Endpoint } from '@jwp/protocol'
import { ConnectLimits } from './connect-limits.js'
import { ElectionWait } from './election-wait.js'
import type { Liveness } from './liveness.js'
import type { ClientOptions } from '../common/options.js'
import type { Outbox } from '../common/outbox.js'
import { isStable, onlineForMs, type LoggingIn, type Phase } from './phase.js'
import type { RetryBudget } from './retry-budget.js'
import { Route } from './route.js'

export interface ServerSearchNeeds {
  readonly options: Pick<ClientOptions, 'discovers' | 'seeds' | 'seed' | 'limits' | 'seedConnectAtMostMs'>
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'push' | 'report'>
  readonly retryBudget: Pick<RetryBudget, 'spendOnRedirect'>
  readonly liveness: Pick<Liveness, 'connected'>
  /** Called when a connection ends or an attempt fails. */
  readonly onLost: () => void
}

/** A login may wait for the root, and for retransmissions. */
const roundTripsPerLogin = 10
/** The timeout for a look-up of a host. Each silent name server usually costs 5 s, and a host has up to three. */
const lookupTimeoutMs = 12_000
/** A look-up that delays a dial this long causes a warning. */
const slowLookupMs = 500

export class ServerSearch {
  readonly #needs: ServerSearchNeeds
  readonly #route: Route
  readonly #connectLimits: ConnectLimits
  readonly #election: ElectionWait
  #phase: Phase = { is: 'idle' }
  /** Logins that have timed out since the last that succeeded. */
  #loginTimeouts = 0

  constructor(needs: ServerSearchNeeds) {
    const { seeds, seed, limits, seedConnectAtMostMs } = needs.options
    this.#needs = needs
    this.#route = new Route(seeds, limits, new Random(seed))
    this.#connectLimits = new ConnectLimits(limits, seeds, seedConnectAtMostMs)
    this.#election = new ElectionWait(limits)
  }

  get phase(): Phase {
    return this.#phase
  }

  get isOnline(): boolean {
    return this.#phase.is === 'online'
  }

  /** Whether a connection is open, logged in or not. */
  get isConnected(): boolean {
    return this.#phase.is === 'logging-in' || this.#phase.is === 'online'
  }

  start(): void {
    if (this.#phase.is === 'idle') this.#tryNext()
  }

  /** A look-up does not count towards the timeout of its dial. */
  resolving(): void {
    if (this.#phase.is === 'dialling')
      this.#phase = { ...this.#phase, deadlineMs: this.#needs.time.nowMs + lookupTimeoutMs }
  }

  resolved(): void {
    if (this.#phase.is !== 'dialling') return
    const { endpoint, sinceMs } = this.#phase
    const tookMs = Math.round(this.#needs.time.nowMs - sinceMs)
    this.#startDialTimeout(endpoint)
    const info = `waited ${tookMs} ms for the look-up of ${endpoint.hostname}: check the name servers`
    if (tookMs >= slowLookupMs) this.#needs.outbox.report({ event: 'warning', info })
  }

  /** Handles an opened connection. Returns true if it was expected, in which case the caller logs in. */
  connected(): boolean {
    if (this.#phase.is !== 'dialling') return false
    const { endpoint, sinceMs } = this.#phase
    const { nowMs } = this.#needs.time
    this.#connectLimits.answered(endpoint, nowMs - sinceMs)
    this.#needs.liveness.connected(nowMs - sinceMs)
    const deadlineMs = nowMs + Math.min(this.#loginTimeoutMs(nowMs - sinceMs), this.#election.limitMs)
    this.#phase = { is: 'logging-in', endpoint, sinceMs, deadlineMs }
    return true
  }

  /**
   * A paused process still accepts connections, so the first login gets only the heartbeat timeout if another server
   * is left. Later ones get longer, because logins may be slow everywhere.
   */
  #loginTimeoutMs(roundTripMs: number): number {
    const { loginWithinMs, silenceLimitMs } = this.#needs.options.limits
    if (!this.#route.hasUntried) return loginWithinMs
    const firstMs = Math.max(silenceLimitMs, Math.ceil(roundTripsPerLogin * roundTripMs))
    return Math.min(loginWithinMs, firstMs * 2 ** this.#loginTimeouts)
  }

  connectFailed(info: string): void {
    if (this.#phase.is !== 'dialling') return
    this.#connectLimits.answered(this.#phase.endpoint, this.#needs.time.nowMs - this.#phase.sinceMs)
    this.lost(info)
  }

  /** Leaves a server that has refused the login because it has no committing root. */
  awaitElection(info: string): void {
    const phase = this.#phase
    if (phase.is === 'logging-in')
      this.#election.refused(phase.endpoint, this.#needs.time.nowMs - phase.sinceMs)
    this.leave(info)
  }

  /** Goes online after a successful login. */
  loggedIn({ endpoint }: LoggingIn): void {
    this.#loginTimeouts = 0
    this.#election.end()
    this.#phase = { is: 'online', endpoint, sinceMs: this.#needs.time.nowMs }
  }

  tick(): void {
    const phase = this.#phase
    const { nowMs } = this.#needs.time
    if (phase.is === 'pausing' && nowMs >= phase.untilMs) this.#tryNext()
    else if ((phase.is === 'dialling' || phase.is === 'logging-in') && nowMs >= phase.deadlineMs) {
      if (phase.is === 'dialling') {
        this.#connectLimits.timedOut(phase.endpoint)
        this.#route.timedOut(phase.endpoint)
      } else this.#loginTimeouts++
      this.#election.timedOut(phase.endpoint)
      this.#returnToElection()
      this.leave('no answer')
    }
  }

  /** The end of the current backoff, dial or login attempt, if there is one. */
  nextDeadlineMs(): number | undefined {
    const phase = this.#phase
    if (phase.is === 'pausing') return phase.untilMs
    return phase.is === 'dialling' || phase.is === 'logging-in' ? phase.deadlineMs : undefined
  }

  /** Skips the rest of the backoff and tries the next server. */
  skipBackoff(): void {
    if (this.#phase.is === 'pausing') this.#tryNext()
  }

  /** Stores the failover addresses that the current server has sent. */
  learned(servers: readonly Endpoint[]): void {
    if ('endpoint' in this.#phase && this.#needs.options.discovers !== false)
      this.#route.learned(servers, this.#phase.endpoint)
  }

  /** Leaves the server for another one, after a pause if one is given. */
  leave(info: string, pauseMs?: number): void {
    this.#needs.outbox.push({ type: 'disconnect' })
    this.lost(info, pauseMs)
  }

  /** Disconnects, then reconnects to the same server to resume the session, after a pause if one is given. */
  reconnect(why: string, pauseMs?: number): void {
    if ('endpoint' in this.#phase) this.#route.prefer(this.#phase.endpoint)
    this.leave(why, pauseMs)
  }

  /** The other end has closed the connection. */
  closed(info: string): void {
    // The close belongs to the previous connection: it was queued behind the command that made the client leave.
    if (this.#phase.is === 'dialling') return
    if (this.#phase.is === 'online') this.#route.closed(this.#phase.endpoint)
    this.lost(info)
  }

  lost(info: string, pauseMs?: number): void {
    if (!('endpoint' in this.#phase)) return
    this.#needs.outbox.report({ event: 'offline', server: this.#phase.endpoint, info })
    this.#moveOn(pauseMs)
  }

  redirected(to: Endpoint | undefined): void {
    const { options, outbox, retryBudget, time } = this.#needs
    if (to === undefined) return this.leave('a redirect without a valid address')
    outbox.report({ event: 'redirected', to })
    if (!retryBudget.spendOnRedirect(isStable(this.#phase, time.nowMs))) return this.leave('it redirected us')
    if ('endpoint' in this.#phase) this.#route.closed(this.#phase.endpoint)
    if (options.discovers !== false) this.#route.prefer(to)
    outbox.push({ type: 'disconnect' })
    this.#moveOn()
  }

  /** Disconnects and stops reconnecting. */
  stop(): void {
    if ('endpoint' in this.#phase) this.#needs.outbox.push({ type: 'disconnect' })
    this.#phase = { is: 'stopped' }
  }

  /** Abandons the current server and tries the next one. */
  #moveOn(pauseMs?: number): void {
    const phase = this.#phase
    if (!('endpoint' in phase)) return
    this.#needs.onLost()
    this.#route.lost(phase.endpoint, onlineForMs(phase, this.#needs.time.nowMs))
    if (pauseMs === undefined) this.#tryNext()
    else this.#phase = { is: 'pausing', untilMs: this.#needs.time.nowMs + pauseMs }
  }

  #returnToElection(): void {
    const { endpoint } = this.#election
    if (endpoint !== undefined) this.#route.prefer(endpoint)
  }

  #tryNext(): void {
    const { nowMs } = this.#needs.time
    const next = this.#route.next()
    if ('pauseMs' in next) {
      this.#phase = { is: 'pausing', untilMs: nowMs + next.pauseMs }
      this.#returnToElection()
      return
    }
    this.#startDialTimeout(next.endpoint)
    this.#needs.outbox.push({ type: 'dial', endpoint: next.endpoint })
  }

  #startDialTimeout(endpoint: Endpoint): void {
    const { nowMs } = this.#needs.time
    const deadlineMs = nowMs + Math.min(this.#connectLimits.of(endpoint), this.#election.limitMs)
    this.#phase = { is: 'dialling', endpoint, sinceMs: nowMs, deadlineMs }
  }
}
