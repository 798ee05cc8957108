/** What operators watch beside the status of a server: what waits, which peers are slow, what was missed. */
import type { Gaps } from './broker/delivery/gaps.js'
import type { StreamWriter } from './broker/delivery/stream-writer.js'
import type { Streams } from './broker/delivery/streams.js'
import type { ReadFlow } from './broker/sessions/read-flow.js'
import type { OutboundQueue } from './replication/log/outbound-queue.js'
import type { Balance } from './broker/placement/balance.js'
import type { Capacity } from './broker/placement/capacity.js'
import type { Provisioning } from './broker/placement/provisioning.js'
import type { Presence } from './broker/presence/presence.js'
import type { Retained } from './broker/subscriptions/retained.js'
import type { Persistence } from './replication/storage/persistence.js'
import type { LinkTable } from './replication/tree/link-table.js'

export interface FiguresNeeds {
  readonly streams: Pick<Streams, 'blockedCount'>
  readonly gaps: Pick<Gaps, 'sentCount' | 'activitiesMissed'>
  readonly readFlow: Pick<ReadFlow, 'countOf'>
  readonly links: Pick<LinkTable, 'all'>
  readonly queue: Pick<OutboundQueue, 'activitiesPublished' | 'bytes' | 'size'>
  readonly writer: Pick<StreamWriter, 'activitiesWritten'>
  readonly persistence: Pick<Persistence, 'unstoredBytes'>
  readonly balance: Pick<Balance, 'redirectedCount' | 'movedCount'>
  readonly capacity: Pick<Capacity, 'waitingCount'>
  readonly provisioning: Pick<Provisioning, 'isStarting'>
  readonly presence: Pick<Presence, 'rowCount'>
  readonly retained: Pick<Retained, 'size' | 'bytes'>
}

export interface ServerFigures {
  /** Messages of clients since the start: in from them… */
  readonly activitiesIn: number
  /** …and out to them, one for each client that gets it. */
  readonly activitiesOut: number
  /** Clients whose sockets or windows are full: they read the log at their own pace. */
  readonly blockedClients: number
  /** Clients that are not read, since the network is slower than its publishers. */
  readonly slowedPublishers: number
  /** Links to other servers whose send buffers are full. */
  readonly blockedLinks: number
  /** Entries without a log position, of this server and of all servers below. */
  readonly queueEntries: number
  readonly queueBytes: number
  /** Given to the disk and not yet confirmed, in bytes. */
  readonly unstoredBytes: number
  /** Clients that got a GAP since the start because the retention has passed them by. */
  readonly gapsSent: number
  /** @deprecated Use `gapsSent`. */
  readonly gapsTold: number
  /** What those clients missed, all together. */
  readonly activitiesMissed: number
  /** Clients sent on to a server with fewer: at their login… */
  readonly redirectedClients: number
  /** …and later, when servers came or went. */
  readonly movedClients: number
  /** Clients that may log in and wait until there is a place for them, here or elsewhere. */
  readonly waitingClients: number
  /** Servers that we are starting now. */
  readonly startingServers: number
  /** Users and devices of which the log remembers how far they have received it. */
  readonly presenceRows: number
  /** Topics with a retained activity, and what these take. */
  readonly retainedTopics: number
  readonly retainedBytes: number
}

export function figuresOf(needs: FiguresNeeds): ServerFigures {
  const { streams, gaps, readFlow, links, queue, persistence, balance, capacity, provisioning } = needs
  const { presence, retained, writer } = needs
  let blockedLinks = 0
  for (const { blockedSinceMs } of links.all()) if (blockedSinceMs !== undefined) blockedLinks++
  return {
    activitiesIn: queue.activitiesPublished,
    activitiesOut: writer.activitiesWritten,
    blockedClients: streams.blockedCount,
    slowedPublishers: readFlow.countOf('too-fast'),
    blockedLinks,
    queueEntries: queue.size,
    queueBytes: queue.bytes,
    unstoredBytes: persistence.unstoredBytes,
    gapsSent: gaps.sentCount,
    gapsTold: gaps.sentCount,
    activitiesMissed: gaps.activitiesMissed,
    redirectedClients: balance.redirectedCount,
    movedClients: balance.movedCount,
    waitingClients: capacity.waitingCount,
    startingServers: provisioning.isStarting ? 1 : 0,
    presenceRows: presence.rowCount,
    retainedTopics: retained.size,
    retainedBytes: retained.bytes,
  }
}
