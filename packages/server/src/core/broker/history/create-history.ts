/** Builds the history: its store, and the components that fill, evict, copy and read it. */
import { StoredHistory } from './storage/stored-history.js'
import { HistoryWriter } from './writing/history-writer.js'
import { AbsentServers } from './copying/absent-servers.js'
import { RemoteReads } from './copying/remote-reads.js'
import { Sources } from './copying/sources.js'
import { Copier } from './copying/copier.js'
import { History } from './scanning/history.js'
import { MessageCounts } from './scanning/message-counts.js'
import { LogTopics } from './storage/log-topics.js'
import { DroppedPublishers } from './gaps/dropped-publishers.js'
import { Losses } from './gaps/losses.js'
import type { HistoryFiles } from './segments/files.js'
import { MemoryFiles } from './segments/memory-files.js'
import type { StorageParts } from './storage/parts.js'

/** Where the history is kept. Without files, it stays in memory. */
export interface HistoryDisk {
  readonly historyFiles?: HistoryFiles
}

type Needs = Omit<StorageParts, 'storedHistory' | 'logTopics'> & {
  readonly historyDisk: HistoryDisk | undefined
}

export function createHistory(needs: Needs) {
  const { policies, log, outbox, historyDisk } = needs
  const files = historyDisk?.historyFiles ?? new MemoryFiles(true)
  const storedHistory = new StoredHistory(
    files,
    policies,
    (info) => outbox.report({ event: 'warning', info }),
    // A read can find damage in a turn that only carries messages. Copying must begin then too.
    () => needs.turnChanges.note(),
  )
  const logTopics = new LogTopics(log, needs.persistent.voids)
  const base = { ...needs, storedHistory, logTopics }
  const history = new History(base)
  const losses: Losses = new Losses({
    ...base,
    policyEnds: history.policyEnds,
    expected: () => copier.expected,
  })
  const messageCounts = new MessageCounts({ ...base, history })
  const historyWriter = new HistoryWriter({ ...base, losses, history, messageCounts })
  const absent = new AbsentServers(base)
  const sources = new Sources({ ...base, onRead: (link, request) => remoteReads.serve(link, request) })
  const remoteReads: RemoteReads = new RemoteReads({ ...base, history, losses, sources, absent })
  const copier = new Copier({ ...base, historyWriter, history, losses, sources, absent, remoteReads })
  const droppedPublishers = new DroppedPublishers(base)
  return {
    storedHistory,
    logTopics,
    losses,
    droppedPublishers,
    historyWriter,
    copier,
    history,
    remoteReads,
    messageCounts,
  }
}
