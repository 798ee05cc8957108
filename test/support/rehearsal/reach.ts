/** Decides which connections, clients and messages a fault of the rehearsal has touched. */
import { overlap, type Span } from './findings.js'
import { diskTimeoutMs, inFlightMs, longestStallMs, longestWaitMs, mergeMs, noticeMs } from './limits.js'
import type { InjectedFault } from './observations.js'
import type { Connection, Message, Timeline } from './timelines.js'

export const lifeOf = ({ sentMs, acknowledgedMs, abandonedMs }: Message): Span => ({
  fromMs: sentMs,
  toMs: acknowledgedMs ?? abandonedMs ?? Infinity,
})

/** MQTT.js resends its unacknowledged messages one at a time, and holds new ones back until it has finished. */
function recoveredMs(client: Timeline, ended: Connection): number {
  const connectedMs = client.connectedAfter(ended.toMs)
  const resent =
    ended.isMqtt === true ? client.published.findLast(({ sentMs }) => sentMs < connectedMs) : undefined
  return Math.max(connectedMs, resent?.acknowledgedMs ?? 0)
}

export class Reach {
  /** How long the fault has split the cluster into two sides that both serve. Never in strict mode. */
  readonly splitMs: number
  /** From the messages that were in flight when the fault began, until the merge after it. */
  readonly untilMerged: Span
  /** From the start of the fault until every server must have recovered from it. */
  readonly aftermath: Span

  constructor(
    readonly fault: InjectedFault,
    private readonly isStrict: boolean,
  ) {
    this.splitMs = !isStrict && /partition$|^isolate/.test(fault.kind) ? fault.toMs - fault.fromMs : 0
    this.untilMerged = { fromMs: fault.fromMs - inFlightMs, toMs: fault.toMs + mergeMs }
    this.aftermath = { fromMs: fault.fromMs, toMs: fault.toMs + longestWaitMs.healthy }
  }

  /** Whether the fault has left fewer than two healthy hosts, or no balancer. */
  get isOutage(): boolean {
    return ['all servers', 'haproxy', 'nginx'].includes(this.fault.strikes)
  }

  get isOfOneServer(): boolean {
    return !this.isOutage && this.fault.strikes !== 'no server'
  }

  /** Whether the server's process ends while its host runs, so that its port refuses connections. */
  get stopsServer(): boolean {
    return ['kill', 'restart-empty', 'restart', 'drain'].includes(this.fault.kind)
  }

  /** Whether the connections on its path are dead from the start. Those of a paused host may yet continue. */
  get cutsConnections(): boolean {
    const { kind, strikes, isSilent } = this.fault
    if (this.isOutage) return strikes !== 'all servers'
    return ['kill', 'restart-empty'].includes(kind) || (isSilent && kind !== 'pause-host')
  }

  /** Whether the server itself closes its connections, or is silent, so that a strict cluster must assume that. */
  get sendsClientsAway(): boolean {
    const { kind, isSilent } = this.fault
    if (['drain', 'restart', 'pause-disk', 'full-disk'].includes(kind)) return true
    return this.isStrict && this.isOfOneServer && (isSilent || /partition$|^pause$/.test(kind))
  }

  /** How long this fault of one server may hold up commits. Only strict mode waits for etcd. */
  get stallBoundMs(): number {
    const { kind } = this.fault
    const strikesEtcd = this.isStrict && /(host|partition|disk)$/.test(kind)
    return longestStallMs[strikesEtcd ? 'host' : 'server'] + (kind === 'pause-disk' ? diskTimeoutMs : 0)
  }

  /** By this time, each client knows if the fault has ended its connection. */
  get noticedByMs(): number {
    const { fromMs, toMs, isSilent } = this.fault
    return Math.max(toMs, isSilent ? fromMs + longestWaitMs.failed : 0) + noticeMs
  }

  /** Whether something that began at this time may have met the fault or its aftermath. */
  isAround(atMs: number): boolean {
    return atMs >= this.aftermath.fromMs - inFlightMs && atMs <= this.aftermath.toMs
  }

  /** Whether the connection ran through what the fault struck, while the fault lasted or just before. */
  strikes(connection: Connection): boolean {
    const { fromMs, toMs } = this.fault
    return overlap(connection, { fromMs: fromMs - inFlightMs, toMs }) && this.#isOnPath(connection)
  }

  /** Whether the fault struck the connection, and the connection has ended without working again. */
  severs(connection: Connection): boolean {
    const { workedMs, toMs } = connection
    return this.strikes(connection) && workedMs <= this.fault.toMs && toMs <= this.noticedByMs
  }

  /** Whether the fault kept the client from a working connection at some time in this span. */
  interrupts({ carrier }: Timeline, span: Span): boolean {
    const { fromMs, toMs, strikes } = this.fault
    // A healthy server's time has run out before the fault.
    if (fromMs > span.fromMs + longestWaitMs.healthy) return false
    // A client that wakes can land at a failed server until the balancer's health check notices.
    const exposure = { fromMs: fromMs - inFlightMs, toMs: this.isOutage ? toMs : fromMs + noticeMs }
    const wakesIntoFault = ({ toMs: wokeMs }: Span): boolean =>
      !['no server', 'nginx'].includes(strikes) &&
      overlap(exposure, { fromMs: wokeMs, toMs: wokeMs }) &&
      overlap(span, { fromMs: wokeMs, toMs: carrier.connectedAfter(wokeMs) })
    const restoredMs = (connection: Connection): number => {
      if (!this.severs(connection)) return toMs
      return connection.isClean === undefined ? recoveredMs(carrier, connection) : connection.toMs
    }
    const isStruck = (connection: Connection): boolean =>
      this.strikes(connection) &&
      overlap(span, { fromMs: Math.max(fromMs, connection.fromMs), toMs: restoredMs(connection) })
    return carrier.sleeps.some(wakesIntoFault) || carrier.connections.some(isStruck)
  }

  /** Whether the message was published during the partition, on another side than that of one of these readers. */
  separates(message: Message, readers: readonly Timeline[]): boolean {
    const life = lifeOf(message)
    const until = { fromMs: life.fromMs, toMs: this.untilMerged.toMs }
    return (
      this.splitMs > 0 &&
      overlap(life, this.untilMerged) &&
      readers.some(
        (reader) =>
          new Set([...this.#sides(message.publisher, life), ...this.#sides(reader, until)]).size > 1,
      )
    )
  }

  /** Whether these clients, taken together, have used both sides of the partition in this span. */
  hasBothSides(clients: readonly Timeline[], span: Span): boolean {
    const sides = new Set(clients.flatMap((client) => this.#sides(client, span)))
    return this.splitMs > 0 && overlap(span, this.untilMerged) && sides.size > 1
  }

  /** A client without a connection counts for the majority. */
  #sides({ carrier }: Timeline, span: Span): ('lone' | 'majority')[] {
    const used = carrier.connections.filter((each) => overlap(each, span) && overlap(each, this.untilMerged))
    if (used.length === 0) return ['majority']
    return used.flatMap((each) =>
      !this.strikes(each) ? ['majority'] : this.#isUnlocated(each) ? ['lone', 'majority'] : ['lone'],
    )
  }

  #isOnPath(connection: Connection): boolean {
    const { strikes, clients, isSilent } = this.fault
    if (this.isOutage) return strikes === 'all servers' || strikes === (connection.balancer ?? 'haproxy')
    if (connection.server !== undefined) return connection.server === strikes
    // Only a server that still serves can have accepted a connection since the fault began.
    return this.#isUnlocated(connection) ? this.splitMs > 0 && !isSilent : clients.includes(connection.client)
  }

  /** The client does not know its server, and has connected after the operator's list was made. */
  #isUnlocated({ server, fromMs }: Connection): boolean {
    return server === undefined && fromMs > this.fault.fromMs
  }
}
