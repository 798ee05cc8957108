/** The dependencies of broker components that use the message history, including everything that it builds on. */
import type { StoredHistory } from './storage/stored-history.js'
import type { RemoteReads } from './copying/remote-reads.js'
import type { Losses } from './gaps/losses.js'
import type { History } from './scanning/history.js'
import type { MessageCounts } from './scanning/message-counts.js'
import type { LogTopics } from './storage/log-topics.js'
import type { Reader, ReadRequest } from './reading/reader.js'
import type { TableParts } from '../mqtt-sessions/parts.js'

export interface HistoryParts extends TableParts {
  readonly storedHistory: StoredHistory
  readonly history: Pick<
    History,
    'agesForCopy' | 'storedTotals' | 'hiddenIn' | 'indexBefore' | 'policyEnds' | 'policyFloors' | 'select'
  >
  readonly losses: Pick<Losses, 'readable'>
  readonly openReader: (request: ReadRequest) => Reader
  readonly remoteReads: Pick<RemoteReads, 'isPossible' | 'revision'>
  readonly messageCounts: Pick<MessageCounts, 'add'>
  readonly logTopics: LogTopics
}
