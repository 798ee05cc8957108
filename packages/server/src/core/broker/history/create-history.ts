/** Builds the history: the archive, and the components that fill, evict, copy and read it. */
import { Archive } from './storage/archive.js'
import { Archiver } from './archiver.js'
import { AbsentServers } from './copying/absent-servers.js'
import { RemoteReads } from './copying/remote-reads.js'
import { Sources } from './copying/sources.js'
import { Copier } from './copying/copier.js'
import { History } from './reading/history.js'
import { LogTopics } from './storage/log-topics.js'
import { DroppedPublishers } from './loss/dropped-publishers.js'
import { Losses } from './loss/losses.js'
import type { HistoryFiles } from './segments/files.js'
import { MemoryFiles } from './segments/memory-files.js'
import type { HistoryStore } from './storage/store.js'
import { StoreFiles } from './storage/store-files.js'
import type { ArchiveParts } from './archive-parts.js'

/** Where the history is kept. With neither, it stays in memory. */
export interface HistoryDisk {
  readonly history?: HistoryStore
  readonly historyFiles?: HistoryFiles
}

type Needs = Omit<ArchiveParts, 'archive' | 'logTopics'> & { readonly historyDisk: HistoryDisk | undefined }

export function createHistory(needs: Needs) {
  const { policies, log, outbox, historyDisk: { history: store, historyFiles } = {} } = needs
  const files = historyFiles ?? (store === undefined ? new MemoryFiles(true) : new StoreFiles(store))
  const archive = new Archive(files, policies, (info) => outbox.report({ event: 'warning', info }))
  const logTopics = new LogTopics(log, needs.persistent.voids)
  const base = { ...needs, archive, logTopics }
  const losses: Losses = new Losses({ ...base, expected: () => copier.expected })
  const history = new History(base)
  const archiver = new Archiver({ ...base, losses, history })
  const absent = new AbsentServers(base)
  const sources = new Sources({ ...base, onRead: (link, request) => remoteReads.serve(link, request) })
  const remoteReads: RemoteReads = new RemoteReads({ ...base, history, losses, sources, absent })
  const copier = new Copier({ ...base, archiver, history, losses, sources, absent, remoteReads })
  const droppedPublishers = new DroppedPublishers(base)
  return { archive, logTopics, losses, droppedPublishers, archiver, copier, history, remoteReads }
}
