/** Counts what an MQTT connection holds besides its session: packets before CONNACK, and topic aliases. */
import {
  fairAllowance,
  heapCosts,
  textBytes,
  type ClientServices,
  type Usage,
} from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import { reasons, type ClientPacket } from './packets.js'
import type { Rejection } from './refusals.js'

/** Memory for packets that arrive before CONNACK. It is shared out by address, since there may be no user yet. */
const beforeConnackBytes = 8_388_608
/** Each connection's first bytes are exempt from the limits, so that an ordinary client is never refused. */
const exemptBytes = 4_096

export class ConnectionMemory {
  /** The heap that the client's topic aliases take, as reported by the shell. */
  aliasBytes = 0
  #countedAliasBytes = 0
  #earlyBytes = 0

  /** @param beforeConnack the memory that all connections use before CONNACK, by address */
  constructor(
    private readonly needs: ClientServices,
    private readonly client: ClientState,
    private readonly beforeConnack: Usage,
  ) {}

  /** Reserves memory for CONNECT, or for a packet that waits for CONNACK. */
  hold(packet: ClientPacket): Rejection | undefined {
    return this.#reserve(bytesOf(packet))
  }

  /**
   * Reserves memory for a connection whose state is kept after its socket has closed, since the limits on sockets no
   * longer count it.
   */
  linger(): boolean {
    return this.#reserve(exemptBytes + heapCosts.connection + heapCosts.mqttConnection) === undefined
  }

  #reserve(bytes: number): Rejection | undefined {
    const { beforeConnack, client } = this
    const address = client.addressGroup ?? ''
    const more = chargedBytes(this.#earlyBytes + bytes) - chargedBytes(this.#earlyBytes)
    if (more > fairAllowance(beforeConnackBytes - beforeConnack.total, beforeConnack.of(address)))
      return { reason: reasons.unavailable, info: 'too much input is waiting for a login, try again' }
    beforeConnack.add(address, more)
    this.#earlyBytes += bytes
    return undefined
  }

  /** Releases the reserved memory, at CONNACK or when the connection ends. */
  release(): void {
    this.beforeConnack.add(this.client.addressGroup ?? '', -chargedBytes(this.#earlyBytes))
    this.#earlyBytes = 0
  }

  /**
   * Charges the topic aliases to the logged-in user's quota. MQTT cannot refuse an alias, only close the connection.
   */
  countAliases(): Rejection | undefined {
    const more = this.aliasBytes - this.#countedAliasBytes
    if (more === 0) return undefined
    const { quotas, connectionUsage } = this.needs
    const { id, member } = this.client
    const info =
      this.aliasBytes > exemptBytes ? quotas.connectionMemory.whyNot(member!.username, more) : undefined
    if (info !== undefined)
      return { reason: reasons.quotaExceeded, info: `no room for topic aliases: ${info}` }
    connectionUsage.add(id, more)
    this.#countedAliasBytes = this.aliasBytes
    return undefined
  }
}

const chargedBytes = (bytes: number): number => Math.max(0, bytes - exemptBytes)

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
