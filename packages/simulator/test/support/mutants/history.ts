/** History, retention and purges. */
import type { Mutant } from './mutant.js'

export const historyMutants: readonly Mutant[] = [
  {
    title: 'history returns purged messages',
    file: 'server/dist/core/broker/history/history.js',
    from: 'Math.max(purged, this.#beyondPolicy(topic))',
    to: 'this.#beyondPolicy(topic)',
    in: 'history',
  },
  {
    title: 'a page that lacks messages reports no gap',
    file: 'server/dist/core/broker/history/pages.js',
    from: 'isStale || losses.isIncomplete(selection, after, before)',
    to: 'isStale',
    in: 'history',
  },
  {
    title: 'a flood evicts quiet topics',
    file: 'server/dist/core/broker/history/rules.js',
    from: 'newer.bytes < retentionBytes * defaultShare',
    to: 'false',
    in: 'history',
  },
  {
    title: 'a count limit counts the chunks behind a copied removal twice',
    file: 'server/dist/core/broker/history/history.js',
    from: 'chunk.lastTimestamp < row.oldestTimestamp',
    to: 'chunk.lastTimestamp <= row.removedTimestamp',
    in: 'history',
  },
  {
    title: "the junior side's history is not announced",
    file: 'server/dist/core/broker/history/copying/copier.js',
    from: 'this.#view.news.length > 0 && policies.isSettled',
    to: 'false',
    in: 'history',
  },
  {
    title: "the junior side's retained messages are not published again",
    file: 'server/dist/core/broker/subscriptions/retained.js',
    from: 'retainedMerge.keep(this)',
    to: 'undefined',
    in: 'history',
  },
  {
    title: 'every page reports a gap',
    file: 'server/dist/core/broker/history/pages.js',
    from: "isShort ? 'removed' : undefined",
    to: "'removed'",
    in: 'history',
  },
]
