import type { LogIndex } from '@jwp/protocol'
import type { History } from '#dist/core/broker/history/history.js'
import type { Interval, Losses } from '#dist/core/broker/history/losses.js'
import { Selection } from '#dist/core/broker/history/selection.js'

/** For tests of single components: everything that has left the log is lost. */
export function emptyHistory(log: { readonly base: LogIndex }) {
  const history: Pick<History, 'inLogOrder' | 'revisionUpTo' | 'select'> = {
    revisionUpTo: () => '',
    select: ({ filters, broadcasts }) => new Selection(filters, broadcasts, () => 0),
    *inLogOrder({ beforeIndex }) {
      yield { index: beforeIndex, timestamp: Infinity }
    },
  }
  const losses: Pick<Losses, 'after' | 'readable' | 'skippedIn'> = {
    after: (index): Interval[] => (index < log.base ? [[index, log.base]] : []),
    readable: (interval) => interval,
    skippedIn: () => 0,
  }
  return { history, losses, policies: { purgedUpTo: () => 0 }, persistent: { voids: new Set<LogIndex>() } }
}
