/** Metrics that complement a server's status: queues, slow peers and missed messages. */
import type { Parts } from './parts.js'

type FiguresNeeds = Parts & { readonly mqtt: { readonly count: number; readonly refused: number } }

export interface ServerFigures {
  /** Messages received from clients since startup. */
  readonly activitiesIn: number
  /** Messages delivered since startup, counted per recipient. */
  readonly activitiesOut: number
  /** Clients whose sockets or windows are full: they read the log at their own pace. */
  readonly blockedClients: number
  /** Local connections, sessions in the cluster, and messages dropped here. */
  readonly mqtt: { readonly connections: number; readonly sessions: number; readonly refused: number }
  /** Publishers under backpressure, because the cluster cannot keep up. */
  readonly slowedPublishers: number
  /** Logins that are queued for a slow check of their credentials. */
  readonly waitingLogins: number
  /** Links to other servers whose send buffers are full. */
  readonly blockedLinks: number
  /** Entries without a log index, from this server and its subtree. */
  readonly queueEntries: number
  readonly queueBytes: number
  /** Bytes submitted to the disk and not yet confirmed. */
  readonly unstoredBytes: number
  /** GAP notices sent since startup, to clients that fell behind the retention. */
  readonly gapsSent: number
  /** Total messages missed by the clients that were sent a GAP. */
  readonly activitiesMissed: number
  /** Clients redirected to a less loaded server at login. */
  readonly redirectedClients: number
  /** Clients moved later, when servers joined or left. */
  readonly movedClients: number
  /** Authenticated clients waiting for a connection slot, here or elsewhere. */
  readonly waitingClients: number
  /** Servers that this one is starting. */
  readonly startingServers: number
  /** Users and devices whose delivery position is recorded in the log. */
  readonly presenceRows: number
  /** MQTT messages and wills that were delivered but not retained, because the retained store was full. */
  readonly unretained: number
  /** The number of retained messages, and their total size. */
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
    mqtt: {
      connections: needs.mqtt.count,
      sessions: needs.persistent.sessions.size,
      refused: needs.mqtt.refused,
    },
    blockedClients: streams.blockedCount,
    slowedPublishers: readFlow.countOf('too-fast'),
    waitingLogins: needs.loginQueue.waiting,
    blockedLinks,
    queueEntries: queue.size,
    queueBytes: queue.bytes,
    unstoredBytes: persistence.unstoredBytes,
    gapsSent: gaps.sentCount,
    activitiesMissed: gaps.activitiesMissed,
    redirectedClients: balance.redirectedCount,
    movedClients: balance.movedCount,
    waitingClients: capacity.waitingCount,
    startingServers: provisioning.isStarting ? 1 : 0,
    presenceRows: presence.rowCount,
    unretained: needs.publishing.unretained,
    retainedTopics: retained.size,
    retainedBytes: retained.bytes,
  }
}
