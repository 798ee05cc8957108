/**
 * Throttles password guessing and limits concurrent hashes per address. Many users may share an address, so failures
 * count per name first and do not delay other names.
 */
import type { ClientState } from '../sessions/client-state.js'
import type { ServerOptions } from '../../options.js'
import type { Decisions } from '../sessions/decisions.js'
import type { TurnTime } from '../../turn-time.js'
import type { Directory } from './directory.js'
import type { ProvisionalAccounts } from './provisional-accounts.js'

export interface LoginGuardNeeds {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly decisions: Pick<Decisions, 'countFrom'>
  readonly time: TurnTime
  readonly directory: Pick<Directory, 'find'>
  readonly provisional: Pick<ProvisionalAccounts, 'find'>
}

/**
 * The failure limit of an address, as a multiple of that of a name. Beyond it, only names without failures are checked.
 */
const namesPerAddress = 10
/** For such an address, unknown names get one in this many pending logins. */
const unknownShare = 8
/**
 * Buckets per kind; the least recently failed is evicted. Only existing names count, so forcing an eviction takes this
 * many failures with real user names.
 */
const maxBuckets = 10_000
const minuteMs = 60_000

interface Bucket {
  count: number
  atMs: number
}

/** Leaky buckets of failures; each leaks `limit` per minute. */
class Buckets {
  readonly limit: number
  /** Ordered by last failure. */
  readonly #buckets = new Map<string, Bucket>()

  constructor(limit: number) {
    this.limit = limit
  }

  add(key: string, nowMs: number): void {
    const count = this.count(key, nowMs) + 1
    this.#buckets.delete(key)
    this.#buckets.set(key, { count, atMs: nowMs })
    const [oldest] = this.#buckets.keys()
    if (this.#buckets.size > maxBuckets) this.#buckets.delete(oldest!)
  }

  count(key: string, nowMs: number): number {
    const bucket = this.#buckets.get(key)
    if (bucket === undefined) return 0
    const count = bucket.count - ((nowMs - bucket.atMs) * this.limit) / minuteMs
    if (count > 0) return count
    this.#buckets.delete(key)
    return 0
  }

  /** Time until the count drops to `atMost`. */
  waitMs(key: string, atMost: number, nowMs: number): number {
    return Math.max(0, ((this.count(key, nowMs) - atMost) * minuteMs) / this.limit)
  }
}

export class LoginGuard {
  readonly #needs: LoginGuardNeeds
  readonly #byAddress: Buckets
  readonly #byName: Buckets

  constructor(needs: LoginGuardNeeds) {
    this.#needs = needs
    const { failedLoginsPerMinute } = needs.options.limits
    this.#byName = new Buckets(failedLoginsPerMinute)
    this.#byAddress = new Buckets(failedLoginsPerMinute * namesPerAddress)
  }

  /** Undefined: the password may be checked. */
  whyNot({ addressGroup, isTrusted }: ClientState, username: string): string | undefined {
    if (addressGroup === undefined) return undefined
    const { decisions, options, time } = this.#needs
    const { nowMs } = time
    const { decidingPerAddress } = options.limits
    const key = keyOf(addressGroup, username)
    const most = this.#byName.limit
    const nameWaitMs = this.#byName.waitMs(key, most - 1, nowMs)
    if (nameWaitMs > 0)
      return `too many failed logins as ${username} from ${addressGroup} (${most} a minute at most), ${again(nameWaitMs)}`
    // Trusted addresses are subject only to the per-name limit.
    if (isTrusted === true) return undefined
    const deciding = decisions.countFrom(addressGroup)
    if (deciding >= decidingPerAddress)
      return `too many logins from ${addressGroup} at once (${decidingPerAddress} at most), try again`
    const { limit } = this.#byAddress
    const addressWaitMs = this.#byAddress.waitMs(addressGroup, limit - 1, nowMs)
    if (addressWaitMs === 0) return undefined
    const words = `too many failed logins from ${addressGroup} (${limit} a minute at most)`
    const untilNoFailureMs = this.#byName.waitMs(key, 0, nowMs)
    if (untilNoFailureMs > 0) return `${words}, ${again(Math.min(addressWaitMs, untilNoFailureMs))}`
    // An unknown name triggers a lookup that loads other servers.
    if (!this.#isKnown(username) && deciding >= Math.ceil(decidingPerAddress / unknownShare))
      return `${words}, ${again(addressWaitMs)}`
    return undefined
  }

  /** @param isThere the user exists, and the password was wrong */
  failed({ addressGroup, isTrusted }: ClientState, username: string, isThere: boolean): void {
    if (addressGroup === undefined) return
    const { nowMs } = this.#needs.time
    if (isTrusted !== true) this.#byAddress.add(addressGroup, nowMs)
    if (isThere) this.#byName.add(keyOf(addressGroup, username), nowMs)
  }

  #isKnown(username: string): boolean {
    const { directory, provisional } = this.#needs
    return (directory.find(username) ?? provisional.find(username)) !== undefined
  }
}

function keyOf(addressGroup: string, username: string): string {
  return `${addressGroup} ${username}`
}

function again(waitMs: number): string {
  return `try again in ${Math.max(1, Math.ceil(waitMs / 1_000))} s`
}
