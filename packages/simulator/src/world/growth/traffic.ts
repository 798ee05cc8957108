/** Counts the messages between servers, by purpose. */
import type { LinkId, ServerMessage } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'

export interface TrafficCounts {
  /** Replication messages from parents to children, with log entries and commit indexes. */
  log: number
  /** Ordering traffic: forwarding to the root, the clock round trip, and the in-sync children's acknowledgements. */
  order: number
  /** Reports on the stable index and on cluster membership. */
  stability: number
  other: number
}

/** Heartbeats are not counted, since they do not depend on published messages. */
const kinds: Partial<Record<ServerMessage['type'], keyof TrafficCounts | 'none'>> = {
  LOG: 'log',
  UP: 'order',
  HELD: 'order',
  ACK: 'order',
  REPORT: 'stability',
  EVERYWHERE: 'stability',
  SOME: 'stability',
  HEARTBEAT: 'none',
}

export class Traffic implements Observer {
  counts: TrafficCounts = { log: 0, order: 0, stability: 0, other: 0 }

  reset(): void {
    this.counts = { log: 0, order: 0, stability: 0, other: 0 }
  }

  serverSends(_server: ServerProcess, _link: LinkId, message: ServerMessage): void {
    const kind = kinds[message.type] ?? 'other'
    if (kind !== 'none') this.counts[kind]++
  }

  /** A grant counts as two messages: the request and the reply. */
  clockGranted(): void {
    this.counts.order += 2
  }
}
