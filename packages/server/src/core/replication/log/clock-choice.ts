/**
 * Chooses the clock server that a root sends its requests to, and their timeout. One clock server leads, and standbys
 * redirect to it. A working one stays selected; a failing one is skipped until all others have been tried or one has
 * answered.
 */
import { isLoopbackHost, type ClockAddress, type ClockAddresses } from '@jwp/protocol'
import { LatencySamples } from '../tree/latency-samples.js'

/** Maximum clock timeout: a connection and a response at 1 s of latency. */
const longestTimeoutMs = 4_000

/** Consecutive timeouts after which the connection is suspect; a single one may be due to a long turn. */
const silentAfter = 2

/** Cap on clocks whose latency is tracked. */
const maxTrackedClocks = 32

interface ClockLatency {
  readonly latencies: LatencySamples
  /** Consecutive timeouts. */
  timeouts: number
}

export class ClockChoice {
  #known: ClockAddresses
  #current: ClockAddress
  /** The clock servers tried so far. Cleared when one grants a request, or when all have been tried. */
  readonly #tried = new Set<string>()
  readonly #latencies = new Map<string, ClockLatency>()
  /** Caches the latest lookup, since each request makes several. */
  #measured: { readonly clock: ClockAddress; readonly latency: ClockLatency } | undefined

  constructor(clocks: ClockAddresses) {
    this.#known = clocks
    this.#current = addressOf(clocks)
  }

  /** The known clock addresses, which are also sent to the children. */
  get known(): ClockAddresses {
    return this.#known
  }

  get current(): ClockAddress {
    return this.#current
  }

  /** Adopts the parent's list of clocks. */
  learn(clocks: ClockAddresses): void {
    const before = allOf(this.#known)
    this.#known = clocks
    const now = allOf(clocks)
    if (now.length === before.length && now.every((clock, k) => isSame(clock, before[k]!))) return
    this.#current = now[0]!
    this.#tried.clear()
  }

  /** The current clock granted a request after `afterMs`. */
  served(afterMs: number): void {
    this.#tried.clear()
    this.#latency.latencies.add(afterMs)
    this.#latency.timeouts = 0
  }

  /** The current clock timed out: its timeout doubles until it answers. */
  timedOut(): void {
    this.#latency.timeouts++
  }

  /** The connection may be half-open, for example after a cable or machine failure. */
  get isSilent(): boolean {
    return this.#latency.timeouts >= silentAfter
  }

  /** How long the current clock may take. `unknownMs` applies until its latency has been measured. */
  expectedMs(leastMs: number, unknownMs = leastMs): number {
    const oneWayMs = this.#latency.latencies.medianMs()
    return oneWayMs === undefined ? unknownMs : Math.max(leastMs, Math.ceil(8 * oneWayMs))
  }

  /** `expectedMs`, backed off after timeouts. */
  timeoutMs(leastMs: number, unknownMs = leastMs): number {
    const expectedMs = this.expectedMs(leastMs, unknownMs)
    const { timeouts } = this.#latency
    return Math.max(expectedMs, Math.min(longestTimeoutMs, expectedMs * 2 ** Math.min(16, timeouts)))
  }

  /**
   * Fails over to another clock.
   * @param leader the leader according to the current clock
   * @returns whether to ask the new clock at once; false when all have been tried
   */
  pass(leader?: ClockAddress): boolean {
    const all = allOf(this.#known)
    const hint = leader && resolveLoopback(this.#current, leader)
    this.#tried.add(keyOf(this.#current))
    const at = all.findIndex((clock) => isSame(clock, this.#current))
    const others = [...all.slice(at + 1), ...all.slice(0, at + 1)]
    // Limit the attempts, since standby clocks could keep redirecting to each other or to ever new addresses.
    const mayRetry = this.#tried.size < 2 * all.length
    const untried = [...(hint === undefined ? [] : [hint]), ...others].find(
      (clock) => !this.#tried.has(keyOf(clock)),
    )
    if (mayRetry && untried !== undefined) {
      this.#current = untried
      return true
    }
    this.#tried.clear()
    this.#current = hint ?? others[0]!
    return false
  }

  get #latency(): ClockLatency {
    if (this.#measured?.clock === this.#current) return this.#measured.latency
    const key = keyOf(this.#current)
    let latency = this.#latencies.get(key)
    if (latency === undefined) {
      // Bounds memory if a standby keeps naming new clocks.
      if (this.#latencies.size >= maxTrackedClocks) this.#latencies.clear()
      this.#latencies.set(key, (latency = { latencies: new LatencySamples(), timeouts: 0 }))
    }
    this.#measured = { clock: this.#current, latency }
    return latency
  }
}

const addressOf = ({ host, port }: ClockAddresses): ClockAddress => ({ host, port })
const allOf = (clocks: ClockAddresses): ClockAddress[] => [addressOf(clocks), ...(clocks.standbys ?? [])]
const keyOf = ({ host, port }: ClockAddress): string => `${host}:${port}`
const isSame = (one: ClockAddress, other: ClockAddress): boolean => keyOf(one) === keyOf(other)

/** `localhost` from a clock on another machine means that machine. */
function resolveLoopback(sender: ClockAddress, leader: ClockAddress): ClockAddress {
  const isLocalToSender = isLoopbackHost(leader.host) && !isLoopbackHost(sender.host)
  return isLocalToSender ? { ...leader, host: sender.host } : leader
}
