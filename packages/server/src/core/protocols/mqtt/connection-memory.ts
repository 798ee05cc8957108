/** Counts what an MQTT connection holds besides its session: packets before CONNACK, and topic aliases. */
import { fairRoom, heapCosts, textBytes, type ClientServices, type Usage } from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import { reasons, type ClientPacket } from './packets.js'
import type { Rejection } from './refusals.js'

/** Before CONNACK a connection may have no user, so addresses share this. */
const beforeConnackBytes = 8_388_608
/** So much needs no room, so that a usual client is not refused. */
const firstBytes = 4_096

export class ConnectionMemory {
  /** As the shell has reported it. */
  aliasBytes = 0
  #countedAliasBytes = 0
  #earlyBytes = 0

  /** @param beforeConnack of all connections, by address */
  constructor(
    private readonly needs: ClientServices,
    private readonly client: ClientState,
    private readonly beforeConnack: Usage,
  ) {}

  /** For CONNECT, and each packet that waits for CONNACK. */
  hold(packet: ClientPacket): Rejection | undefined {
    return this.#take(bytesOf(packet))
  }

  /** Reserves memory for a connection that stays after its socket has closed. Socket limits do not count it. */
  linger(): boolean {
    return this.#take(firstBytes + heapCosts.connection + heapCosts.mqttConnection) === undefined
  }

  #take(bytes: number): Rejection | undefined {
    const { beforeConnack, client } = this
    const address = client.addressGroup ?? ''
    const more = beyondFirst(this.#earlyBytes + bytes) - beyondFirst(this.#earlyBytes)
    if (more > fairRoom(beforeConnackBytes - beforeConnack.total, beforeConnack.of(address)))
      return { reason: reasons.unavailable, info: 'too much input is waiting for a login, try again' }
    beforeConnack.add(address, more)
    this.#earlyBytes += bytes
    return undefined
  }

  /** At CONNACK, or at the end. */
  release(): void {
    this.beforeConnack.add(this.client.addressGroup ?? '', -beyondFirst(this.#earlyBytes))
    this.#earlyBytes = 0
  }

  /** After the login. MQTT cannot refuse an alias, only close the connection. */
  countAliases(): Rejection | undefined {
    const more = this.aliasBytes - this.#countedAliasBytes
    if (more === 0) return undefined
    const { quotas, connectionUsage } = this.needs
    const { id, member } = this.client
    const info =
      this.aliasBytes > firstBytes ? quotas.connectionMemory.whyNot(member!.username, more) : undefined
    if (info !== undefined)
      return { reason: reasons.quotaExceeded, info: `no room for topic aliases: ${info}` }
    connectionUsage.add(id, more)
    this.#countedAliasBytes = this.aliasBytes
    return undefined
  }
}

const beyondFirst = (bytes: number): number => Math.max(0, bytes - firstBytes)

/** The heap that a decoded packet takes, without its payload. */
export function bytesOf(packet: ClientPacket): number {
  const sum = (texts: readonly (string | undefined)[]): number =>
    texts.reduce((bytes, text = '') => bytes + 80 + textBytes(text), 0)
  switch (packet.type) {
    case 'connect':
      return sum([packet.clientId, packet.username, packet.password, packet.will?.topic])
    case 'publish':
      return heapCosts.waitingMessage + textBytes(packet.topic)
    case 'subscribe':
      return sum(packet.subscriptions.map(({ filter }) => filter))
    case 'unsubscribe':
      return sum(packet.filters)
    default:
      return sum([''])
  }
}
