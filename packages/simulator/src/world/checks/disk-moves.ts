/**
 * Checks that a stalled disk moves clients only while it is slow, and only to a server whose disk is fast. The state of
 * each disk comes from the simulated disk, not from its server.
 */
import type { ClientId, LinkId, ServerCommand, ServerMessage } from '@jwp/protocol'
import type { mqtt, ServerEvent } from '@jwp/server/core'
import type { Connection } from '../network/connection.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

const guarantee = 'clients move only from a slow disk to a fast one'
/** MQTT's reason code for a server that drains or shuts down. */
const shuttingDown = 0x8b

export class DiskMoves extends Checker implements Observer {
  readonly #stalled = new Set<ServerProcess>()
  readonly #leaving = new Set<ServerProcess>()
  /** When a server with a stalled disk asked for slots on each connection. */
  readonly #askedMs = new WeakMap<Connection, number>()

  serverReports(server: ServerProcess, { event }: ServerEvent): void {
    if (event === 'disk-stalled') this.#stalled.add(server)
    else if (event === 'disk-recovered') this.#stalled.delete(server)
    else if (event === 'leaving') this.#leaving.add(server)
  }

  serverTells(server: ServerProcess, _client: ClientId, { command }: ServerCommand): void {
    if (command === 'REDIRECT') this.#moved(server)
  }

  serverSendsMqtt(server: ServerProcess, packets: readonly mqtt.ServerPacket[]): void {
    if (packets.some((each) => each.type === 'disconnect' && each.reason === shuttingDown))
      this.#moved(server)
  }

  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void {
    if (message.type !== 'OFFER' && message.type !== 'OFFER_RESULT') return
    const connection = server.connectionOf(link)
    if (connection === undefined) return
    if (message.type === 'OFFER') {
      if (this.#movesForDisk(server)) this.#askedMs.set(connection, this.world.queue.nowMs)
      return
    }
    const askedMs = this.#askedMs.get(connection)
    if (askedMs === undefined) return
    this.run.coverage.of(guarantee, 'moves and answers to offers').check()
    if (message.count > 0 && (server.options.disk?.hungSinceMs ?? Infinity) < askedMs)
      this.accuse(
        guarantee,
        `${server.id} takes clients of ${server.peerOf(link)}, though its own disk hangs`,
      )
  }

  #moved(server: ServerProcess): void {
    if (!this.#movesForDisk(server)) return
    const { diskTimeoutMs = Infinity } = server.options.timing
    const isAlwaysSlow = (this.world.plan.diskPaceMs?.[1] ?? 0) >= diskTimeoutMs / 2
    const isChecked = this.run.coverage
      .of(guarantee, 'moves and answers to offers')
      .checksUnless(isAlwaysSlow ? 'any write may take half of the disk timeout' : undefined)
    if (isChecked && server.options.disk?.isHung !== true)
      this.accuse(guarantee, `${server.id} sends a client away, though its disk works again`)
  }

  /** Whether a stalled disk is the only reason that this server can have for moving clients. */
  #movesForDisk(server: ServerProcess): boolean {
    if (!this.#stalled.has(server) || this.#leaving.has(server)) return false
    return !server.core.drainProgress.isOn && server.options.growth?.maxClients === undefined
  }
}
