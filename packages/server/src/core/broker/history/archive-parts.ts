/** What the components of the history share. */
import type { Effects } from '../../base/outbox.js'
import type { CommonParts } from '../common/parts.js'
import type { Archive } from './storage/archive.js'
import type { LogTopics } from './storage/log-topics.js'
import type { RulesNeeds } from './eviction/rules.js'
import type { HistoryEffect } from './storage/store.js'

export interface ArchiveParts extends CommonParts, RulesNeeds {
  readonly outbox: CommonParts['outbox'] & Effects<HistoryEffect>
  readonly archive: Archive
  readonly logTopics: LogTopics
}
