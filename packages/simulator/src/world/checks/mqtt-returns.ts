/** Records when servers send MQTT clients away, and when those return. It decides which of their wills are due. */
import { mqtt } from '@jwp/server/core'
import type { MqttClient, MqttConnection } from '../processes/mqtt/mqtt-client.js'
import type { ServerProcess } from '../processes/server-process.js'

/** A return that is this close to the end of the grace period may count as either before or after it. */
const marginMs = 500

export class MqttReturns {
  readonly #acceptedMs = new Map<MqttConnection, number>()
  /** When the client was told that its server is shutting down or unavailable. */
  readonly #sentAwayMs = new Map<MqttConnection, number>()
  /** When each server told any client so. */
  readonly #sendingAwayMs = new Map<ServerProcess, number[]>()

  serverSends(server: ServerProcess, packets: readonly mqtt.ServerPacket[], nowMs: number): void {
    if (packets.some(sendsAway)) this.#sendingAwayMs.getOrInsert(server, []).push(nowMs)
  }

  clientReceives({ connections }: MqttClient, packet: mqtt.ServerPacket, nowMs: number): void {
    const connection = connections.at(-1)!
    if (packet.type === 'connack' && packet.reason === mqtt.reasons.success)
      this.#acceptedMs.set(connection, nowMs)
    else if (sendsAway(packet)) this.#sentAwayMs.set(connection, nowMs)
  }

  /** Whether the client was sent away from this connection, and accepted again well within the grace period. */
  isInTime(client: MqttClient, connection: MqttConnection): boolean {
    const sentAwayMs = this.#sentAwayMs.get(connection)
    const graceMs = connection.server.options.timing.willGraceMs
    return sentAwayMs !== undefined && this.returnedMs(client, connection) < sentAwayMs + graceMs - marginMs
  }

  /**
   * Whether the client may have been sent away, and have returned in time. It can miss its server's notice.
   * @param isDelayed the grace period may have begun late, because the log was held up
   */
  mayBeInTime(client: MqttClient, connection: MqttConnection, isDelayed: boolean): boolean {
    const { server, atMs } = connection
    const returnedMs = this.returnedMs(client, connection)
    if (returnedMs === Infinity) return false
    const known = this.#sentAwayMs.get(connection)
    const timesMs = known === undefined ? (this.#sendingAwayMs.get(server) ?? []) : [known]
    const withinMs = isDelayed ? Infinity : server.options.timing.willGraceMs + marginMs
    return timesMs.some((ms) => atMs <= ms && ms <= returnedMs && returnedMs - ms < withinMs)
  }

  /** When the client was next accepted after this connection; Infinity if never. */
  returnedMs({ connections }: MqttClient, connection: MqttConnection): number {
    const later = connections.slice(connections.indexOf(connection) + 1)
    return Math.min(...later.map((each) => this.#acceptedMs.get(each) ?? Infinity))
  }
}

const sendsAway = (packet: mqtt.ServerPacket): boolean =>
  packet.type === 'disconnect' && packet.reason === mqtt.reasons.shuttingDown
