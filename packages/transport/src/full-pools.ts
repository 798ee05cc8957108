/**
 * Rate-limits log messages about exhausted connection limits ("pools"): one at first, then at most one a minute each.
 * It is pure: the time is passed in.
 */
const logEveryMs = 60_000
/**
 * Bounds the map of exhausted limits, in which every address can have its own entry. The least recently logged is
 * evicted first.
 */
const maxPools = 1_024

export class FullPools {
  readonly #pools = new Map<string, { loggedMs: number; since: number }>()

  get size(): number {
    return this.#pools.size
  }

  /** Records a refused connection. Returns a log message if one is due. */
  turnedAway(pool: string, nowMs: number): string | undefined {
    const known = this.#pools.get(pool)
    if (known !== undefined && nowMs - known.loggedMs < logEveryMs) {
      known.since++
      return undefined
    }
    this.#pools.delete(pool)
    this.#pools.set(pool, { loggedMs: nowMs, since: 0 })
    const [oldest] = this.#pools.keys()
    if (this.#pools.size > maxPools) this.#pools.delete(oldest!)
    const more =
      known === undefined || known.since === 0 ? '' : ` (${known.since} more since the last report)`
    return `${pool}: a connection was refused${more}`
  }
}
