/** What the components of the history share. */
import type { LogIndex } from '@jwp/protocol'
import type { Effects } from '../../../base/outbox.js'
import type { CommonParts } from '../../common/parts.js'
import type { StoredHistory } from './stored-history.js'
import type { LogTopics } from './log-topics.js'
import type { TableParts } from '../../mqtt-sessions/parts.js'
import type { PendingFilter } from '../../mqtt-sessions/rows.js'
import type { Purges } from '../../retention/purges.js'
import type { FileWrite } from '../segments/files.js'

/** Only one write runs at a time. The shell answers with `history-stored` or `store-failed`. */
export interface HistoryEffect {
  readonly type: 'write-history'
  readonly write: FileWrite
}

export interface RulesNeeds extends Pick<
  TableParts,
  'log' | 'options' | 'persistent' | 'platform' | 'policies' | 'presence'
> {
  readonly groups: { pending(upTo: LogIndex): Iterable<PendingFilter> }
}

export interface StorageParts extends CommonParts, RulesNeeds {
  readonly outbox: CommonParts['outbox'] & Effects<HistoryEffect>
  readonly storedHistory: StoredHistory
  readonly logTopics: LogTopics
  readonly purges: Pick<Purges, 'rows'>
}
