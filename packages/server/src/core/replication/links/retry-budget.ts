/**
 * Timeouts for one attempt to reach one server. A new peer's latency is unknown, so they scale with the attempt's own
 * measurements: connection time and round trip. Without those the default applies, doubled after each timeout, so that
 * some attempt is long enough even for a distant peer.
 */
import type { Address } from '@jwp/protocol'
import type { TurnTime } from '../../base/turn-time.js'
import { endpointKey } from './endpoint-key.js'
import { latencyCapMs } from './latency-samples.js'
import type { PeerLink } from './link-table.js'
import type { Timers, TreeShape } from './timers.js'

/**
 * Maximum connect timeout: three round trips of 1 s plus one lost packet. Raise: tolerates higher latency. Lower: a
 * server that dialled during a partition reconnects sooner.
 */
const longestOpeningMs = 5_000
/**
 * The maximum timeout for an answer to a poll or join. The peer first asks the root, over links that we cannot measure
 * and that may be slower than ours.
 */
const longestAnswerMs = 10_000
/** Cap on tracked servers. On overflow all are cleared, which costs a few timeouts each. */
const maxKnown = 512

interface PeerTiming {
  /** Timeouts since the server's last answer. */
  timeouts: number
  /** How long the last connection took to open or be refused. */
  settledInMs: number
}

export interface RetryBudgetNeeds {
  readonly time: TurnTime
  readonly timers: Pick<Timers, 'attachTimeoutMs'>
  readonly treeShape: Pick<TreeShape, 'depth'>
}

export class RetryBudget {
  readonly #known = new Map<string, PeerTiming>()

  constructor(private readonly needs: RetryBudgetNeeds) {}

  /** Expected connection time of a live server. */
  openingMs(address: Address): number {
    const settledInMs = this.#known.get(endpointKey(address))?.settledInMs ?? 0
    return Math.max(this.needs.timers.attachTimeoutMs(), Math.min(longestOpeningMs, 2 * settledInMs))
  }

  /** The connect timeout. */
  longestOpeningMs(address: Address): number {
    const expectedMs = this.openingMs(address)
    const doubled = expectedMs * 2 ** this.#timeoutCount(address)
    return Math.max(expectedMs, Math.min(longestOpeningMs, doubled))
  }

  /** Expected response time on an open link: to the peer, on to the root, and back. */
  answerMs(peer: PeerLink): number {
    const { timers, treeShape } = this.needs
    const oneWayMs = Math.min(latencyCapMs, (peer.roundTripMs ?? 0) / 2)
    return Math.max(timers.attachTimeoutMs(), Math.ceil((4 + 2 * treeShape.depth()) * 4 * oneWayMs))
  }

  /** The response timeout. */
  longestAnswerMs(peer: PeerLink): number {
    const expectedMs = this.answerMs(peer)
    const doubled = expectedMs * 2 ** (peer.dialled === undefined ? 0 : this.#timeoutCount(peer.dialled))
    return Math.max(expectedMs, Math.min(longestAnswerMs, doubled))
  }

  /**
   * Records how long a connection took to open or be refused. Refusals count so that later polls wait long enough to
   * see a distant server refuse again: an election needs two polls with the same result.
   */
  settled({ dialled, dialledMs }: PeerLink): void {
    if (dialled !== undefined) this.#of(dialled).settledInMs = this.needs.time.nowMs - dialledMs
  }

  answered(address: Address): void {
    const known = this.#known.get(endpointKey(address))
    if (known !== undefined) known.timeouts = 0
  }

  /**
   * Discards all measurements and backoffs, except those of one server. A connection that was delayed by a partition
   * looks like high latency, and would stretch every poll of the next election to seconds.
   */
  reset(except: Address | undefined): void {
    const kept = except && endpointKey(except)
    for (const key of this.#known.keys()) if (key !== kept) this.#known.delete(key)
  }

  /** Records a timeout, which doubles the next one. */
  timedOut(address: Address): void {
    this.#of(address).timeouts++
  }

  #timeoutCount(address: Address): number {
    return Math.min(16, this.#known.get(endpointKey(address))?.timeouts ?? 0)
  }

  #of(address: Address): PeerTiming {
    const key = endpointKey(address)
    let known = this.#known.get(key)
    if (known === undefined) {
      if (this.#known.size >= maxKnown) this.#known.clear()
      known = { timeouts: 0, settledInMs: 0 }
      this.#known.set(key, known)
    }
    return known
  }
}
