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
]
