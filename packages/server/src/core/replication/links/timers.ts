/**
 * Timeouts and intervals. Every response timeout scales with the one-way latency of the slowest link; its floor keeps
 * local scheduling noise from looking like a failure.
 *
 * Values are whole milliseconds: with fractions, `now - since >= limit` can still be false at `since + limit`, and the
 * core would request the same wakeup repeatedly.
 */
import type { Shared } from '../../base/shared.js'
import type { LinkTable } from './link-table.js'

/** The timeouts grow with the tree. */
export interface TreeShape {
  /** The number of this server's ancestors. */
  depth(): number
  /** The number of servers in the tree, as far as known. */
  size(): number
}

export interface TimersNeeds extends Pick<Shared, 'options' | 'random'> {
  readonly links: Pick<LinkTable, 'slowestLatencyMs'>
  readonly treeShape: TreeShape
}

export class Timers {
  constructor(private readonly needs: TimersNeeds) {}

  get #latencyMs(): number {
    return this.needs.links.slowestLatencyMs()
  }

  /** Timeout for a join or poll: must exceed four one-way delays plus the walk to the root and back. */
  attachTimeoutMs(): number {
    const depth = this.needs.treeShape.depth()
    return Math.max(
      this.needs.options.timing.attachTimeoutMs,
      Math.ceil((4 + 2 * depth) * 4 * this.#latencyMs),
    )
  }

  pollMinMs(): number {
    return Math.max(this.needs.options.timing.pollMinMs, Math.ceil(10 * this.#latencyMs))
  }

  /** Jittered, so that orphans of one crash do not retry in lockstep. */
  retryMs(): number {
    return Math.ceil(
      Math.max(this.needs.options.timing.retryMs, 6 * this.#latencyMs) * this.needs.random.between(0.5, 1.5),
    )
  }

  graceMs(): number {
    const base = this.needs.options.timing.graceMs
    return Math.max(base, Math.min(5 * base, Math.ceil(150 * this.#latencyMs)))
  }

  /** Once some server has offered to accept this one as a child, how long to wait for a nearer ancestor to answer. */
  nearerAncestorMs(): number {
    return Math.max(this.needs.options.timing.nearerAncestorMs, Math.ceil(3 * this.#latencyMs))
  }

  probeEveryMs(): number {
    return Math.ceil(this.needs.options.timing.probeEveryMs * this.needs.random.between(0.5, 1.5))
  }

  /** The minimum timeout for a clock that has answered before, so that its latency is known. */
  knownClockTimeoutMs(): number {
    return this.needs.options.timing.clockTimeoutMs
  }

  /** The timeout for a clock that has never answered, and may be as distant as the other servers. */
  clockTimeoutMs(): number {
    return Math.max(this.needs.options.timing.clockTimeoutMs, Math.ceil(20 * this.#latencyMs))
  }

  /** Larger trees batch reports for longer: a hundred servers do not need ten updates a second. */
  reportEveryMs(): number {
    const size = this.needs.treeShape.size()
    const base = this.needs.options.timing.reportEveryMs
    return Math.ceil(Math.min(10 * base, base * Math.max(1, size / 50)))
  }
}
