/** Builds the history: the archive, what fills and empties it, and what reads it. */
import type { Outbox } from '../../outbox.js'
import { Archive } from './archive.js'
import { Archiver, type ArchiverNeeds } from './archiver.js'
import { Copier, type CopierNeeds } from './copying/copier.js'
import { History, type HistoryNeeds } from './history.js'
import { LogTopics } from './log-topics.js'
import { Losses, type LossesNeeds } from './losses.js'
import { MemoryHistoryStore } from './memory-store.js'
import type { Log } from '../../replication/log/log.js'

type Needs = Omit<
  ArchiverNeeds & HistoryNeeds & LossesNeeds & CopierNeeds,
  'archive' | 'archiver' | 'expected' | 'logTopics' | 'losses'
> & {
  readonly log: Pick<Log, 'runFrom' | 'runUpTo'>
  readonly outbox: Pick<Outbox, 'report'>
}

export function createHistory(needs: Needs) {
  const { options, policies, log, outbox } = needs
  const archive = new Archive(options.disk?.history ?? new MemoryHistoryStore(), policies, ({ from, to }) =>
    outbox.report({ event: 'warning', info: `the history of log entries ${from + 1} to ${to} is damaged` }),
  )
  const logTopics = new LogTopics(log, needs.persistent.voids)
  const base = { ...needs, archive, logTopics }
  const losses: Losses = new Losses({ ...base, expected: () => copier.expected })
  const archiver = new Archiver(base)
  const copier = new Copier({ ...base, archiver, losses })
  return { archive, logTopics, losses, archiver, copier, history: new History(base) }
}
