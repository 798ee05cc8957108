/** On a disk the log drops messages only after they are archived. Until then they are in both, and must count once. */
import type { Log } from '../../replication/log/log.js'
import type { Archive } from './archive.js'
import type { LogTopics, TopicTotals } from './log-topics.js'

export interface UnarchivedNeeds {
  readonly log: Pick<Log, 'base' | 'epochAt'>
  readonly archive: Pick<Archive, 'coverage' | 'rangesInWrite'>
  readonly logTopics: Pick<LogTopics, 'totalsAfter'>
}

/** The topic's messages that are only in the log. */
export function unarchivedOf({ log, archive, logTopics }: UnarchivedNeeds, topic: string): TopicTotals {
  let archivedUpTo = log.base
  for (const { epoch, to } of [...archive.coverage, ...archive.rangesInWrite])
    if (to > archivedUpTo && log.epochAt(to) === epoch) archivedUpTo = to
  return logTopics.totalsAfter(topic, archivedUpTo)
}
