/** The dependencies of broker components that use the message history, including everything that it builds on. */
import type { Archive } from './storage/archive.js'
import type { RemoteReads } from './copying/remote-reads.js'
import type { History } from './reading/history.js'
import type { LogTopics } from './storage/log-topics.js'
import type { Reader, ReadRequest } from './reading/reader.js'
import type { TableParts } from '../mqtt-sessions/parts.js'

export interface HistoryParts extends TableParts {
  readonly archive: Archive
  readonly history: Pick<History, 'agesForCopy' | 'archivedTotals' | 'hiddenIn' | 'policyFloors' | 'select'>
  readonly openReader: (request: ReadRequest) => Reader
  readonly remoteReads: Pick<RemoteReads, 'isPossible' | 'revision'>
  readonly logTopics: LogTopics
}
