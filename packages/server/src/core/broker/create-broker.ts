/** Builds the broker on top of replication, and lists the components that react to disconnects and to time. */
import type { ServerStatus } from '@jwp/protocol'
import type { SessionListener } from './common/session-listener.js'
import type { HistoryDisk } from './history/create-history.js'
import { Housekeeping } from './housekeeping.js'
import { watchQuotas } from './quotas/quotas.js'
import { createServices, type BrokerComponents } from './create-services.js'
import { createState, type BrokerNeeds, type LaterComponents } from './create-state.js'
import { replicationHostOf } from './replication-host.js'

export type Broker = ReturnType<typeof createBroker>

/** @param historyDisk undefined to keep the history in memory */
export function createBroker(
  needs: BrokerNeeds,
  historyDisk: HistoryDisk | undefined,
  status: () => ServerStatus,
) {
  const later: LaterComponents = {
    absentDevices: () => broker.absentDevices,
    loads: () => broker.loads,
    moves: () => broker.moves,
    registration: () => broker.registration,
    roomMembers: () => broker.roomMembers,
    silence: () => broker.silence,
    streamTruncation: () => broker.streamTruncation,
    sweep: () => broker.sweep,
    tracker: () => broker.tracker,
    sessionListeners: () => sessionListeners,
  }
  const broker = createServices(createState(needs, historyDisk, later))
  const sessionListeners = sessionListenersOf(broker)
  return {
    host: replicationHostOf(broker, status),
    housekeeping: new Housekeeping(broker),
    timed: timedComponentsOf(broker),
    timedByTraffic: timedByTrafficOf(broker),
    parts: broker,
  }
}

/** The order matters: the adapter and the presence tracker must read a client's offset before its stream is removed. */
const sessionListenersOf = (broker: BrokerComponents): readonly SessionListener[] => [
  broker.outbox,
  broker.connectionLog,
  broker.connectionUsage,
  broker.serverList,
  broker.tracker,
  broker.capacity,
  broker.decisions,
  broker.loginQueue,
  broker.readFlow,
  broker.streams,
  broker.replays,
  broker.pages,
  broker.members,
  broker.consumers,
  broker.roomMembers,
  broker.subscribing,
  broker.durableSubscriptions,
  broker.clientWindows,
  broker.acknowledgements,
  broker.presenceRights,
  broker.ownRules,
  broker.loginEnds,
  // Turns that only carry messages skip some end-of-turn work. A disconnect needs all of that work, and can happen even
  // during delivery.
  { clientLeft: () => broker.turnChanges.note() },
]

/** The components with deadlines or periodic work, in the order in which they tick. */
const timedComponentsOf = (broker: BrokerComponents) => [
  broker.silence,
  broker.loginEnds,
  broker.decisions,
  broker.loginQueue,
  broker.catchingUp,
  broker.barrier,
  broker.loginFlood,
  broker.tickets,
  broker.serverList,
  broker.balance,
  broker.capacity,
  broker.loads,
  broker.cursors,
  broker.sweep,
  broker.tracker,
  broker.moves,
  broker.absentDevices,
  broker.fanOut,
  broker.draining,
  broker.provisioning,
  broker.idleEnd,
  broker.messageCounts,
  broker.historyWriter,
  broker.copier,
  broker.remoteReads,
  broker.pages,
  watchQuotas(broker.quotas, broker.time),
  broker.publisherOwners,
  broker.logouts,
  broker.idleConnections,
  broker.sessionDeadlines,
  broker.retainedExpiry,
  broker.roomMembers.gracePeriods,
  broker.groupReports,
  broker.members,
  broker.dispatcher,
  broker.lossLedger,
]

/** The components whose deadlines can change in a turn that only carries messages. */
const timedByTrafficOf = (broker: BrokerComponents) => [
  broker.barrier,
  broker.loginQueue,
  broker.publisherOwners,
  broker.tracker,
  broker.fanOut,
  broker.sessionDeadlines,
  broker.retainedExpiry,
  broker.members,
  broker.dispatcher,
  broker.remoteReads,
  broker.lossLedger,
]
