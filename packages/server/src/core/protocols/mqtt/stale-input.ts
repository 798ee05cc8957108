/**
 * After a long stall of this process, its sockets hold packets from clients that may have given up and reconnected to
 * another server. An abandoned CONNECT would take over the live connection, and a message that was resent long ago
 * would replace newer retained values. Such input is therefore held until a closed socket would have been noticed, and
 * until this server has applied the takeovers, bans and ACL changes that it missed.
 */
import { bytesOf } from './connection-memory.js'
import type { Connection } from './connection.js'
import type { DropLog } from './drop-log.js'
import { isRequest } from './is-request.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type ClientPacket } from './packets.js'

/**
 * Input counts as possibly stale for this long after a stall, which is usually enough to accept and read everything that
 * was waiting. A busy server takes longer, so in strict mode input is also stale until the server has caught up.
 */
const staleForMs = 2_000
/** Input is held at least this long: enough to notice that the client has already closed its socket. */
const minHoldMs = 100
/**
 * The longest time that input is held in the default mode. Strict mode needs no limit, since a server that finds no root
 * disconnects its clients.
 */
const maxHoldMs = 5_000
/** Limits the held input of all connections together. Beyond it, input is handled at once. */
const maxHeldBytes = 16_777_216

/** These packets only answer the server or keep the connection alive, so they may overtake held ones. */
const passing: readonly ClientPacket['type'][] = ['pingreq', 'puback', 'pubrec', 'pubcomp']

const abandoned = {
  reason: reasons.unspecified,
  info: 'its connection ended while this server was stalled, and it was never acknowledged',
}

interface Held {
  readonly packets: ClientPacket[]
  readonly sinceMs: number
  bytes: number
}

export class StaleInput {
  /** The held input by connection, oldest first. */
  readonly #held = new Map<Connection, Held>()
  #bytes = 0
  /** The last stall after which input was held, and the connections that were released since. */
  #stall = { endedMs: -Infinity, released: new WeakSet<Connection>() }

  constructor(
    private readonly needs: MqttNeeds,
    private readonly drops: DropLog,
    private readonly handle: (connection: Connection, packets: readonly ClientPacket[]) => void,
  ) {}

  /** Handles these packets now or later. */
  receive(connection: Connection, packets: readonly ClientPacket[]): void {
    const held = this.#held.get(connection) ?? this.#holdIfStale(connection, packets)
    if (held === undefined) return this.handle(connection, packets)
    const passes = ({ type }: ClientPacket): boolean =>
      connection.session !== undefined && passing.includes(type)
    for (const packet of packets.filter((each) => !passes(each))) {
      const message = packet.type === 'publish' ? packet : packet.type === 'connect' ? packet.will : undefined
      const bytes = bytesOf(packet) + (message?.payload.length ?? 0) + (message?.properties?.length ?? 0)
      held.packets.push(packet)
      held.bytes += bytes
      this.#bytes += bytes
    }
    this.handle(connection, packets.filter(passes))
    if (this.#bytes > maxHeldBytes || packets.some(isDisconnect)) this.release(connection, false)
  }

  /** Call each turn, after connections that were taken over have been closed. */
  flush(): void {
    if (this.#held.size === 0) return
    this.needs.barrier.catchUpAfterStall()
    for (const [connection, held] of this.#held) {
      const { hasEnded } = connection.client
      if (hasEnded || this.needs.time.nowMs >= this.#dueMs(held)) this.release(connection, hasEnded)
    }
  }

  nextDeadlineMs(): number {
    const [oldest] = this.#held.size === 0 ? [] : this.#held.values()
    return oldest === undefined ? Infinity : this.#dueMs(oldest)
  }

  /** @param hasEnded the client has closed its socket without DISCONNECT */
  release(connection: Connection, hasEnded: boolean): void {
    const packets = this.#take(connection)
    if (packets.length === 0) return
    if (connection.session === undefined) {
      // A client that pipelines its requests does not wait for CONNACK, so it has not given up.
      const hasRequests = packets.some(isRequest)
      const hasGivenUp = !hasRequests && (hasEnded || packets.some(isDisconnect))
      return hasGivenUp ? connection.close() : this.handle(connection, packets)
    }
    // Keep QoS 0 messages, because no client resends them.
    const isAbandoned = (packet: ClientPacket): boolean =>
      hasEnded && packet.type === 'publish' && packet.qos > 0
    this.#report(connection, packets.filter(isAbandoned))
    this.handle(
      connection,
      packets.filter((packet) => !isAbandoned(packet)),
    )
  }

  /** The server has closed this connection. */
  discard(connection: Connection): void {
    this.#report(connection, this.#take(connection))
  }

  #holdIfStale(connection: Connection, packets: readonly ClientPacket[]): Held | undefined {
    const { barrier, liveness, options, time } = this.needs
    const { longStallEndedMs: endedMs } = liveness
    const mustCatchUp = options.strict !== undefined && barrier.isBehindAfterStall
    if (time.nowMs >= endedMs + staleForMs && !mustCatchUp) return undefined
    const risky = connection.session === undefined ? 'connect' : 'publish'
    if (!packets.some(({ type }) => type === risky)) return undefined
    if (endedMs !== this.#stall.endedMs) this.#stall = { endedMs, released: new WeakSet<Connection>() }
    barrier.catchUpAfterStall()
    if (this.#stall.released.has(connection)) return undefined
    const held: Held = { packets: [], sinceMs: time.nowMs, bytes: 0 }
    this.#held.set(connection, held)
    return held
  }

  #dueMs({ sinceMs }: Held): number {
    const { barrier, options } = this.needs
    if (!barrier.isBehindAfterStall) return sinceMs + minHoldMs
    return options.strict === undefined ? sinceMs + maxHoldMs : Infinity
  }

  #take(connection: Connection): readonly ClientPacket[] {
    const held = this.#held.get(connection)
    if (held === undefined) return []
    this.#held.delete(connection)
    this.#bytes -= held.bytes
    this.#stall.released.add(connection)
    return held.packets
  }

  #report({ connecting }: Connection, dropped: readonly ClientPacket[]): void {
    for (const packet of dropped)
      if (packet.type === 'publish' && connecting !== undefined)
        this.drops.add(connecting, 'a message', packet.topic, abandoned)
  }
}

const isDisconnect = ({ type }: ClientPacket): boolean => type === 'disconnect'
