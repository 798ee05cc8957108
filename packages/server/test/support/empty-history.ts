import type { LogIndex } from '@jwp/protocol'
import type { History } from '#dist/core/broker/history/scanning/history.js'
import type { Interval } from '#dist/core/broker/history/values/intervals.js'
import type { Losses } from '#dist/core/broker/history/gaps/losses.js'
import { Reader, type ReadRequest } from '#dist/core/broker/history/reading/reader.js'
import { Selection } from '#dist/core/broker/history/values/scan.js'
import { partial } from './partial.js'

/** For tests of single components: everything that has left the log is lost. */
export function emptyHistory(log: { readonly base: LogIndex }) {
  const history: Pick<History, 'hiddenIn' | 'inLogOrder' | 'policyFloors' | 'revisionUpTo' | 'select'> = {
    hiddenIn: () => 0,
    policyFloors: () => () => 0,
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
  const readingRights = { revision: 0, mayReadBacklog: () => true, mayReadPast: () => true }
  const needs = { log, history, losses, readingRights, remoteReads: { isPossible: () => false } }
  return {
    history,
    losses,
    readingRights,
    openReader: (request: ReadRequest) => new Reader(partial(needs), request),
  }
}
