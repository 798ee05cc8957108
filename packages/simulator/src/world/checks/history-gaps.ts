/**
 * Checks that a history page reports removed messages only if a message after its cursor really is gone. This applies
 * only while no server has lost a range of its history. A server may still return a message that it is about to evict,
 * so it is enough if the message is missing from a read after the faults have ended.
 */
import { filtersOverlap } from '@jwp/protocol'
import type { Walk } from '../processes/history-reader.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { keysOf, nameOf, spansOf } from './page-spans.js'
import { matchesTopic } from './topic-matching.js'

export class HistoryGaps extends Checker {
  /** @returns how many gaps were checked */
  judge(walks: readonly Walk[], { entries }: ShadowLog, publishedMs: ReadonlyMap<string, number>): number {
    let judged = 0
    for (const walk of walks) {
      const later = walk.isSettled ? [] : walks.filter((it) => it.isSettled && it.filter === walk.filter)
      const views = [walk, ...later].map(({ pages }) => new Set(keysOf(pages)))
      for (const { page, low } of spansOf(walk)) {
        if (page.end.gap !== 'removed' || page.hasHole) continue
        // A server may report a gap for any cursor older than the retention, even if no matching message has expired.
        const expiredMs = page.atMs - this.#shortestAgeMs(walk.filter)
        const next = entries.find(({ key, timestamp }) => timestamp > low && publishedMs.has(key))
        const hasCursor = !walk.isBackward && page !== walk.pages[0]
        if (hasCursor && next !== undefined && publishedMs.get(next.key)! <= expiredMs) continue
        judged++
        // Also consider complete reads from the reporting server alone. A reader that changes servers between pages may
        // have got the missing message from another one.
        const own = walks
          .filter(({ at, filter }) => at === page.server && filter === walk.filter)
          .filter(({ pages }) => pages.at(-1)?.end.more === false)
        const known = [...views, ...own.map(({ pages }) => new Set(keysOf(pages)))]
        const isLacking = entries.some(
          ({ key, topic, timestamp }) =>
            timestamp > low && matchesTopic(walk.filter, topic) && known.some((had) => !had.has(key)),
        )
        if (!isLacking)
          this.accuse('a gap has a cause', `${nameOf(walk)} at ${page.server.id} lacks nothing after ${low}`)
      }
    }
    return judged
  }

  /**
   * The shortest age limit that may have applied to this filter's topics: the default retention, or that of any
   * overlapping policy.
   */
  #shortestAgeMs(filter: string): number {
    const { faults, limits } = this.world.plan
    const ages = faults.flatMap((fault) =>
      fault.kind === 'retention' && fault.change.does === 'set' && filtersOverlap(fault.change.filter, filter)
        ? (fault.change.limits.ageMs ?? [])
        : [],
    )
    return Math.min(limits!.retentionMs!, ...ages)
  }
}
