/**
 * Which server to try next: those that the last server named, nearest first, then the configured ones, then the
 * server that named the others; the one that was just lost comes last. Each is tried once in a round, at once.
 * Between rounds is a pause that doubles, so that neither a dead network nor a server that accepts logins and then
 * closes is hammered.
 *
 * A seed may be a proxy, with the servers' own addresses out of reach. So a seed that closed the connection is tried
 * first if it is a URL, and else as soon as a learned server does not answer at all.
 */
import type { Endpoint, Random } from '@jwp/protocol'
import { endpointKey } from './endpoint-key.js'
import type { ClientLimits } from './options.js'
import { stableAfterMs } from './phase.js'

/** Online for so long, in milliseconds: the trouble is over. */
const calmAfterMs = 10_000
/** More than a server tells; bounds what a strange one can make us try. */
const maxLearned = 64

export class Route {
  readonly #seeds: readonly Endpoint[]
  readonly #limits: ClientLimits
  readonly #random: Random
  #learned: readonly Endpoint[] = []
  /** It names all but itself, and may be the only one that comes back. */
  #teller: Endpoint | undefined
  /** Tried in this round. */
  readonly #tried = new Set<string>()
  #lost: Endpoint | undefined
  #first: Endpoint | undefined
  #roundsInVain = 0
  /** The seed whose connection was closed or redirected last, until it is tried again. */
  #closedSeed: Endpoint | undefined
  /** A learned server did not answer, and none has let us in since. */
  #areLearnedSilent = false

  constructor(seeds: readonly Endpoint[], limits: ClientLimits, random: Random) {
    this.#seeds = seeds
    this.#limits = limits
    this.#random = random
  }

  /** Where to go when `teller` is lost, in its own words. */
  learned(servers: readonly Endpoint[], teller: Endpoint): void {
    this.#learned = servers.slice(0, maxLearned)
    this.#teller = teller
    this.#closedSeed = undefined
    if (!this.#isSeed(teller)) this.#areLearnedSilent = false
  }

  /** A connection that was online has ended, though its other end was reachable. */
  closed(endpoint: Endpoint): void {
    this.#closedSeed = this.#isSeed(endpoint) ? endpoint : undefined
  }

  /** A dial has had no answer of any kind. */
  timedOut(endpoint: Endpoint): void {
    if (this.#closedSeed === undefined || this.#isSeed(endpoint)) return
    this.#areLearnedSilent = true
    this.#first = this.#closedSeed
    this.#closedSeed = undefined
  }

  /**
   * If it served this client for a while, a new round begins, at once. Otherwise this round continues. Pauses are short
   * again only after a longer while: servers that start together fall together.
   */
  lost(endpoint: Endpoint, servedMs: number): void {
    this.#lost = endpoint
    if (servedMs >= stableAfterMs) this.#tried.clear()
    if (servedMs >= calmAfterMs) this.#roundsInVain = 0
  }

  /** Try this one next, even if it was tried already. The caller bounds how often. */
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
      Math.min(backoffMaxMs, backoffMinMs * 2 ** this.#roundsInVain) * this.#random.between(0.5, 1.5)
    this.#roundsInVain++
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
    if (this.#teller !== undefined) all.push(this.#teller)
    const lost = this.#lost
    return lost === undefined ? all : [...all.filter((each) => endpointKey(each) !== endpointKey(lost)), lost]
  }
}
