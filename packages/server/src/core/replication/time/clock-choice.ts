/**
 * Chooses the clock server that a root sends its requests to, and their timeout. One clock server leads, and standbys
 * redirect to it. A working one stays selected; a failing one is skipped until all others have been tried or one has
 * answered.
 */
import { isLoopbackHost, type ClockAddress, type ClockAddresses } from '@jwp/protocol'
import { ClockTimeout } from './clock-timeout.js'

/** Cap on clocks whose latency is tracked. */
const maxTrackedClocks = 32

export class ClockChoice {
  #known: ClockAddresses
  #current: ClockAddress
  /** The clock servers tried so far. Cleared when one grants a request, or when all have been tried. */
  readonly #tried = new Set<string>()
  readonly #timeouts = new Map<string, ClockTimeout>()
  /** Caches the latest lookup, since each request makes several. */
  #measured: { readonly clock: ClockAddress; readonly timeout: ClockTimeout } | undefined

  constructor(clocks: ClockAddresses) {
    this.#known = clocks
    this.#current = addressOf(clocks)
  }

  /** The known clock addresses, which are also sent to the children. */
  get known(): ClockAddresses {
    return this.#known
  }

  get all(): readonly ClockAddress[] {
    return allOf(this.#known)
  }

  get current(): ClockAddress {
    return this.#current
  }

  /** Adopts the parent's list of clocks. */
  learn(clocks: ClockAddresses): void {
    const before = allOf(this.#known)
    this.#known = clocks
    const now = allOf(clocks)
    if (now.length === before.length && now.every((clock, k) => isSameClock(clock, before[k]!))) return
    this.#current = now[0]!
    this.#tried.clear()
  }

  /** The current clock granted a request after `afterMs`. */
  served(afterMs: number): void {
    this.#tried.clear()
    this.#timeout.served(afterMs)
  }

  /** The current clock timed out: its timeout doubles until it answers. */
  timedOut(): void {
    this.#timeout.timedOut()
  }

  /** The connection may be half-open, for example after a cable or machine failure. */
  get isSilent(): boolean {
    return this.#timeout.isSilent
  }

  /** How long the current clock may take. `unknownMs` applies until its latency has been measured. */
  expectedMs(leastMs: number, unknownMs = leastMs): number {
    return this.#timeout.expectedMs(leastMs, unknownMs)
  }

  /** `expectedMs`, backed off after timeouts. */
  timeoutMs(leastMs: number, unknownMs = leastMs): number {
    return this.#timeout.timeoutMs(leastMs, unknownMs)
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
    const at = all.findIndex((clock) => isSameClock(clock, this.#current))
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

  get #timeout(): ClockTimeout {
    if (this.#measured?.clock === this.#current) return this.#measured.timeout
    const key = keyOf(this.#current)
    let timeout = this.#timeouts.get(key)
    if (timeout === undefined) {
      // Bounds memory if a standby keeps naming new clocks.
      if (this.#timeouts.size >= maxTrackedClocks) this.#timeouts.clear()
      this.#timeouts.set(key, (timeout = new ClockTimeout()))
    }
    this.#measured = { clock: this.#current, timeout }
    return timeout
  }
}

const addressOf = ({ host, port }: ClockAddresses): ClockAddress => ({ host, port })
const allOf = (clocks: ClockAddresses): ClockAddress[] => [addressOf(clocks), ...(clocks.standbys ?? [])]
const keyOf = ({ host, port }: ClockAddress): string => `${host}:${port}`
export const isSameClock = (one: ClockAddress, other: ClockAddress): boolean => keyOf(one) === keyOf(other)

/** `localhost` from a clock on another machine means that machine. */
function resolveLoopback(sender: ClockAddress, leader: ClockAddress): ClockAddress {
  const isLocalToSender = isLoopbackHost(leader.host) && !isLoopbackHost(sender.host)
  return isLocalToSender ? { ...leader, host: sender.host } : leader
}
