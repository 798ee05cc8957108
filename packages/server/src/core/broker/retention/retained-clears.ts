/** When retained messages were cleared, so that a merge can tell whether a clear or a concurrent value is newer. */
import { count, maybe, pair, record, text, type LogIndex, type Timestamp } from '@jwp/protocol'
import type { LoggedLevel } from '../../replication/services.js'
import { defined, KeyedTable, keyedTable } from '../common/keyed-table.js'

/** An MQTT session's key, and the id of one of its connections. Later connections have higher ids. */
export type Source = readonly [session: string, stamp: number]

export interface Clear {
  readonly timestamp: Timestamp
  readonly index: LogIndex
  /** The MQTT connection that cleared the topic. */
  readonly source?: Source | undefined
}

export const clearsTable = keyedTable<Clear>(
  'retained-clears',
  record({ timestamp: count, index: count, source: maybe(pair(text(64), count)) }),
)

/** The number of most recent clears that are always kept. Older ones are dropped in batches. */
const keptClears = 10_000

/** The most recent clears, by topic. */
export class RetainedClears extends KeyedTable<Clear> {
  constructor(private readonly needs: { readonly clusterLevel: LoggedLevel }) {
    super(clearsTable)
  }

  apply(): void {
    // Nothing to do: the retained table calls `cleared` and `replaced`.
  }

  cleared(index: LogIndex, topic: string, timestamp: Timestamp, source?: Source): void {
    if (this.needs.clusterLevel.wasLoggedBelow(3)) return
    this.put(index, topic, defined({ timestamp, index, source }))
    this.keepNewest(index, keptClears, (clear) => clear.index)
  }

  replaced(index: LogIndex, topic: string): void {
    if (this.rows.has(topic)) this.put(index, topic, undefined)
  }
}
