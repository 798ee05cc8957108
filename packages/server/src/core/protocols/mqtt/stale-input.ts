/**
 * After a long stall of this process, its sockets hold packets from clients that may have given up and reconnected to
 * another server. An abandoned CONNECT would take over the live connection, and a message that was resent long ago
 * would replace newer retained values. Such input is therefore held until a closed socket would have been noticed, and
 * until this server has applied the takeovers, bans and ACL changes that it missed. A strict server also holds messages
 * while it has no committing root.
 */
import type { Departure } from '../../broker/common/session-listener.js'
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
 * The longest time that input is held in the available mode. Strict mode needs no limit, since a server disconnects its
 * clients if another may be able to serve them.
 */
const maxHoldMs = 5_000
/**
 * Limits the held input of all connections together. Beyond it, input is handled at once, or no longer read if it must
 * wait for the catch-up.
 */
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
  hasDisconnect: boolean
  /** Set once the socket has closed. */
  departure?: Departure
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
    held.hasDisconnect ||= packets.some(isDisconnect)
    this.handle(connection, packets.filter(passes))
    const isFull = this.#bytes > maxHeldBytes
    if (!this.#mustCatchUp(connection)) {
      if (isFull || held.hasDisconnect) this.#release(connection, false)
    } else if (isFull && !connection.isOver) this.needs.readFlow.pause(connection.client, 'deciding')
  }

  /** @returns whether the connection must stay until its held input has been handled, after which it is removed */
  socketClosed(connection: Connection, departure: Departure): boolean {
    const held = this.#held.get(connection)
    if (held === undefined) return false
    if (this.#mustCatchUp(connection)) held.departure = departure
    else this.#release(connection, true)
    return held.departure !== undefined
  }

  /** Whether the client has ended this connection, whose last packets are held. A takeover must not discard those. */
  isEnding(connection: Connection): boolean {
    const held = this.#held.get(connection)
    return held !== undefined && (held.hasDisconnect || hasClosed(connection, held))
  }

  /** Call each turn, after connections that were taken over have been closed. */
  flush(): void {
    if (this.#held.size === 0) return
    this.needs.barrier.catchUpAfterStall()
    for (const [connection, held] of this.#held) {
      if (this.#mustCatchUp(connection)) continue
      if (this.isEnding(connection) || this.needs.time.nowMs >= this.#dueMs(connection, held))
        this.#release(connection, hasClosed(connection, held))
      if (held.departure === undefined || connection.isOver) continue
      connection.socketClosed()
      this.needs.sessions.remove(connection.client.id, held.departure)
    }
  }

  nextDeadlineMs(): number {
    if (this.#held.size === 0) return Infinity
    for (const [connection, held] of this.#held) {
      const dueMs = this.#dueMs(connection, held)
      if (dueMs < Infinity) return dueMs
    }
    return Infinity
  }

  /** The server has closed this connection. */
  discard(connection: Connection): void {
    this.#report(connection, this.#take(connection))
  }

  /** @param hasEnded the client has closed its socket */
  #release(connection: Connection, hasEnded: boolean): void {
    const packets = this.#take(connection)
    if (packets.length === 0) return
    const hasDisconnect = packets.some(isDisconnect)
    if (connection.session === undefined) {
      // A client that pipelines its requests does not wait for CONNACK, so it has not given up.
      const hasRequests = packets.some(isRequest)
      const hasGivenUp = !hasRequests && (hasEnded || hasDisconnect)
      return hasGivenUp ? connection.close() : this.handle(connection, packets)
    }
    this.needs.readFlow.resume(connection.client, 'deciding')
    // Keep QoS 0 messages, because no client resends them.
    const isAbandoned = (packet: ClientPacket): boolean =>
      hasEnded && !hasDisconnect && packet.type === 'publish' && packet.qos > 0
    this.#report(connection, packets.filter(isAbandoned))
    this.handle(
      connection,
      packets.filter((packet) => !isAbandoned(packet)),
    )
  }

  get #isStrictAndBehind(): boolean {
    return this.needs.mode.strict !== undefined && this.needs.barrier.isBehindAfterStall
  }

  /** A CONNECT need not, since it is accepted only after a commit. */
  #mustCatchUp({ session }: Connection): boolean {
    return session !== undefined && this.#isStrictAndBehind
  }

  #holdIfStale(connection: Connection, packets: readonly ClientPacket[]): Held | undefined {
    const { barrier, liveness, time } = this.needs
    if (time.nowMs >= liveness.longStallEndedMs + staleForMs && !this.#isStrictAndBehind) return undefined
    const risky = connection.session === undefined ? 'connect' : 'publish'
    if (!packets.some(({ type }) => type === risky)) return undefined
    const endedMs = barrier.lastStallMs
    if (endedMs !== this.#stall.endedMs) this.#stall = { endedMs, released: new WeakSet<Connection>() }
    barrier.catchUpAfterStall()
    if (this.#stall.released.has(connection)) return undefined
    const held: Held = { packets: [], sinceMs: time.nowMs, bytes: 0, hasDisconnect: false }
    this.#held.set(connection, held)
    return held
  }

  #dueMs({ session }: Connection, { sinceMs }: Held): number {
    const { barrier, mode } = this.needs
    if (!barrier.isBehindAfterStall) return sinceMs + minHoldMs
    if (mode.strict === undefined) return sinceMs + maxHoldMs
    // Without a committing root, the login gate decides whether a new client waits, or is better off elsewhere.
    return session === undefined && mode.strict.availability.service !== 'on' ? sinceMs + minHoldMs : Infinity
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

const hasClosed = ({ client }: Connection, { departure }: Held): boolean =>
  client.hasEnded || departure !== undefined
