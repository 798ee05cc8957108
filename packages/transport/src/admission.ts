/**
 * Admission control: limits on connections in total and per address, and on new connections per second. It is pure: the
 * time is passed in. Idle addresses without connections are forgotten.
 */
import { defaultConnectionsPerAddress, newConnectionsPerSecond } from '@jwp/protocol/options'
import type { UnauthenticatedLimit } from './open-files.js'
import { addressGroup } from './address-group.js'
import type { AddressRanges } from './address-ranges.js'

export interface AdmissionLimits {
  /**
   * The most connections from one address or IPv6 /64. A higher value lets one address use more memory and files; a
   * lower one locks out users who share an address.
   */
  readonly connectionsPerAddress: number
  /**
   * New connections per second from one address, after its burst. Further ones are delayed. A higher value makes tight
   * reconnect loops costlier; a lower one slows the recovery of many clients behind one address.
   */
  readonly newPerSecondPerAddress: number
  /** New connections that one address may open at once. The trade-off is that of `newPerSecondPerAddress`. */
  readonly burstPerAddress: number
  /** The most client connections in total, or undefined for no limit. Server links and HTTP do not count. */
  readonly clients: number | undefined
  /**
   * The limit on all connections except authenticated links, if any. So that one address cannot take every slot, it is
   * refused once it holds four times as many as remain free.
   */
  readonly unauthenticated?: UnauthenticatedLimit | undefined
  /** Addresses that are exempt from per-address limits, because many users share each. */
  readonly trusted?: Pick<AddressRanges, 'has'> | undefined
}

export const defaultAdmissionLimits: AdmissionLimits = {
  connectionsPerAddress: defaultConnectionsPerAddress,
  newPerSecondPerAddress: newConnectionsPerSecond,
  burstPerAddress: defaultConnectionsPerAddress,
  clients: undefined,
}

/** The most addresses without connections whose rate limit is remembered. The oldest is evicted first. */
const maxIdle = 50_000
/** The longest that the rate limit delays a connection before refusing it instead. */
const longestWaitMs = 5_000

export type Verdict =
  /** Admitted. The connection is read after `waitMs`. */
  | { readonly ok: true; readonly waitMs: number }
  | {
      readonly ok: false
      readonly info: string
      /** Describes the exhausted limit, for the log. */
      readonly pool: string
      /**
       * Set if the connection may still use a reserved file descriptor, provided that it is a server link or an HTTP
       * request.
       */
      readonly mayBeLink?: true
    }

interface AddressState {
  open: number
  /** The token bucket for new connections. It is negative while connections are delayed. */
  tokens: number
  atMs: number
}

export class Admission {
  #limits: AdmissionLimits
  /** Addresses with open connections. */
  readonly #active = new Map<string, AddressState>()
  /** Addresses without connections whose token bucket is still refilling, oldest first. */
  readonly #idle = new Map<string, AddressState>()
  #clients = 0
  #unauthenticated = 0

  constructor(limits: AdmissionLimits) {
    this.#limits = limits
  }

  /** Changes the limits. Existing connections are not affected. */
  limit(limits: Partial<AdmissionLimits>): void {
    this.#limits = { ...this.#limits, ...limits }
  }

  /** Addresses that are remembered. */
  get size(): number {
    return this.#active.size + this.#idle.size
  }

  get clients(): number {
    return this.#clients
  }

  isTrusted(host: string): boolean {
    return this.#limits.trusted?.has(host) === true
  }

  /** Decides on a new connection. Admitted or not, it counts until `closed` is called. */
  opened(host: string, nowMs: number): Verdict {
    const { connectionsPerAddress, newPerSecondPerAddress, burstPerAddress } = this.#limits
    this.#unauthenticated++
    if (this.isTrusted(host)) {
      const full = this.#whyTooFull(1)
      return full === undefined ? { ok: true, waitMs: 0 } : { ok: false, ...full, mayBeLink: true }
    }
    const state = this.#stateOf(host, nowMs)
    state.open++
    if (state.open > connectionsPerAddress) {
      const pool = `${connectionsPerAddress} connections from ${addressGroup(host)}, the per-address limit`
      return {
        ok: false,
        info: `too many connections from your address: ${connectionsPerAddress} at most`,
        pool,
      }
    }
    const refusal = this.#whyTooFull(state.open)
    if (refusal !== undefined) return { ok: false, ...refusal, mayBeLink: true }
    const since = Math.max(0, nowMs - state.atMs)
    state.tokens = Math.min(burstPerAddress, state.tokens + (since * newPerSecondPerAddress) / 1_000)
    state.atMs = nowMs
    const waitMs = Math.max(0, Math.ceil(((1 - state.tokens) * 1_000) / newPerSecondPerAddress))
    if (waitMs > longestWaitMs)
      return {
        ok: false,
        info: 'too many new connections from your address, try again in a few seconds',
        pool: `new connections from ${addressGroup(host)} exceed ${newPerSecondPerAddress} per second`,
      }
    state.tokens--
    return { ok: true, waitMs }
  }

  /** Records that a link has authenticated, so it no longer counts as unauthenticated. */
  proved(): void {
    this.#unauthenticated--
  }

  /** @param wasProved whether `proved` was called for this connection */
  closed(host: string, nowMs: number, wasProved = false): void {
    if (!wasProved) this.#unauthenticated--
    if (this.isTrusted(host)) return
    const group = addressGroup(host)
    const state = this.#active.get(group)
    if (state === undefined) return
    state.open--
    if (state.open > 0) return
    this.#active.delete(group)
    this.#idle.set(group, state)
    this.#evictIdle(nowMs)
  }

  /**
   * Checks the client limit once a connection turns out to be a client. If it is admitted, call `clientLeft` when it
   * closes.
   */
  clientCame(): Verdict {
    const { clients = Infinity } = this.#limits
    if (this.#clients >= clients)
      return {
        ok: false,
        info: `this server has reached its client limit (${clients}): try another one`,
        pool: `${clients} clients, the --max-connections limit`,
      }
    this.#clients++
    return { ok: true, waitMs: 0 }
  }

  clientLeft(): void {
    this.#clients--
  }

  /** @param open the number of connections from the new connection's address, including it */
  #whyTooFull(open: number): { info: string; pool: string } | undefined {
    const { unauthenticated } = this.#limits
    if (unauthenticated === undefined) return undefined
    const { places, openFiles, reserve } = unauthenticated
    const free = places - this.#unauthenticated + 1
    const kept = `the open-file limit is ${openFiles} (ulimit -n), of which ${reserve} are reserved for links, disk and clock`
    if (free <= 0)
      return {
        info: `no connection slots left (${places} at most): try another server`,
        pool: `all ${places} connection slots for clients and unauthenticated links are in use: ${kept}`,
      }
    if (open - 1 < 4 * free) return undefined
    return {
      info: `too many connections from your address while few slots are free (${free} of ${places}): try another server`,
      pool: `few of ${places} connection slots for clients and unauthenticated links are free, and one address holds too many: ${kept}`,
    }
  }

  #stateOf(host: string, nowMs: number): AddressState {
    const group = addressGroup(host)
    const known = this.#active.get(group)
    if (known !== undefined) return known
    const state = this.#idle.get(group) ?? { open: 0, tokens: this.#limits.burstPerAddress, atMs: nowMs }
    this.#idle.delete(group)
    this.#active.set(group, state)
    return state
  }

  /** Whether the address's token bucket is full again, so that forgetting it changes nothing. */
  #isRefilled({ tokens, atMs }: AddressState, nowMs: number): boolean {
    const { newPerSecondPerAddress, burstPerAddress } = this.#limits
    return tokens + ((nowMs - atMs) * newPerSecondPerAddress) / 1_000 >= burstPerAddress
  }

  /**
   * Forgets addresses without connections, oldest first. Within `maxIdle`, it stops at the first whose token bucket is
   * not full, which keeps later addresses for at most one extra refill period.
   */
  #evictIdle(nowMs: number): void {
    for (const [group, state] of this.#idle) {
      if (this.#idle.size <= maxIdle && !this.#isRefilled(state, nowMs)) return
      this.#idle.delete(group)
    }
  }
}
