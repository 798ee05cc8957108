/**
 * Chooses the next server to try: first the addresses that the last server sent, nearest first, then the seeds, then
 * the server that sent the addresses. The server that was just lost comes last. A round tries each server once, without
 * delay. Rounds are separated by exponential backoff, so that neither a dead cluster nor a server that accepts logins
 * and then closes is hammered.
 *
 * A seed may be a proxy, with the servers' own addresses out of reach. So a seed that closed the connection is tried
 * first if it is a URL, and otherwise as soon as a discovered server times out. A URL that served the last login is
 * tried again after each such timeout.
 */
import type { Endpoint, Random } from '@jwp/protocol'
import { endpointKey } from './endpoint-key.js'
import type { ClientLimits } from '../common/options.js'
import { stableAfterMs } from './phase.js'

/** After this long online, the reconnect backoff is reset. */
const backoffResetMs = 10_000
/** More addresses than a real server sends. It bounds what a faulty server can make the client try. */
const maxLearned = 64

export class Route {
  readonly #seeds: readonly Endpoint[]
  readonly #limits: ClientLimits
  readonly #random: Random
  #learned: readonly Endpoint[] = []
  /** The server that supplied `#learned`. It does not list itself, yet may be the only one that restarts. */
  #learnedFrom: Endpoint | undefined
  /** The servers already tried in this round of connection attempts. */
  readonly #tried = new Set<string>()
  #lost: Endpoint | undefined
  #first: Endpoint | undefined
  #failedRounds = 0
  /** The seed whose connection was closed or redirected last, until it is tried again. */
  #closedSeed: Endpoint | undefined
  /** A discovered server timed out, and none has accepted a login since. */
  #areLearnedSilent = false

  constructor(seeds: readonly Endpoint[], limits: ClientLimits, random: Random) {
    this.#seeds = seeds
    this.#limits = limits
    this.#random = random
  }

  /** Stores the failover addresses that a server has sent. */
  learned(servers: readonly Endpoint[], source: Endpoint): void {
    this.#learned = servers.slice(0, maxLearned)
    this.#learnedFrom = source
    this.#closedSeed = undefined
    if (!this.#isSeed(source)) this.#areLearnedSilent = false
  }

  /** Records that the peer ended a logged-in connection, which shows that its address is still reachable. */
  closed(endpoint: Endpoint): void {
    this.#closedSeed = this.#isSeed(endpoint) ? endpoint : undefined
  }

  /** Records that a connection attempt timed out. */
  timedOut(endpoint: Endpoint): void {
    const proxy = this.#closedSeed ?? (this.#learnedFrom?.url === undefined ? undefined : this.#learnedFrom)
    if (proxy === undefined || this.#isSeed(endpoint)) return
    this.#areLearnedSilent = true
    this.#first = proxy
    this.#closedSeed = undefined
  }

  /**
   * Records a lost server. After a stable connection a new round starts immediately; otherwise the current round
   * continues. The backoff resets only after a longer time online, since servers that start together tend to fail
   * together.
   */
  lost(endpoint: Endpoint, servedMs: number): void {
    this.#lost = endpoint
    if (servedMs >= stableAfterMs) this.#tried.clear()
    if (servedMs >= backoffResetMs) this.#failedRounds = 0
  }

  /** Tries this server next, even if it was already tried in this round. The caller limits repetitions. */
  prefer(endpoint: Endpoint): void {
    this.#first = endpoint
  }

  /** Whether this round has a server left to try. */
  get hasUntried(): boolean {
    return this.#candidates().some((each) => !this.#tried.has(endpointKey(each)))
  }

  /** The next server to try, or how long to pause before the next round, in milliseconds. */
  next(): { readonly endpoint: Endpoint } | { readonly pauseMs: number } {
    const endpoint =
      this.#first ??
      this.#takeProxy() ??
      this.#candidates().find((each) => !this.#tried.has(endpointKey(each)))
    this.#first = undefined
    if (endpoint !== undefined) {
      this.#tried.add(endpointKey(endpoint))
      return { endpoint }
    }
    this.#tried.clear()
    const { backoffMinMs, backoffMaxMs } = this.#limits
    const pauseMs =
      Math.min(backoffMaxMs, backoffMinMs * 2 ** this.#failedRounds) * this.#random.between(0.5, 1.5)
    this.#failedRounds++
    return { pauseMs }
  }

  #takeProxy(): Endpoint | undefined {
    const seed = this.#closedSeed
    if (seed === undefined || (seed.url === undefined && !this.#areLearnedSilent)) return undefined
    if (this.#tried.has(endpointKey(seed))) return undefined
    this.#closedSeed = undefined
    return seed
  }

  #isSeed(endpoint: Endpoint): boolean {
    return this.#seeds.some((seed) => endpointKey(seed) === endpointKey(endpoint))
  }

  #candidates(): readonly Endpoint[] {
    const all = [...this.#learned, ...this.#seeds]
    if (this.#learnedFrom !== undefined) all.push(this.#learnedFrom)
    const lost = this.#lost
    return lost === undefined ? all : [...all.filter((each) => endpointKey(each) !== endpointKey(lost)), lost]
  }
}
