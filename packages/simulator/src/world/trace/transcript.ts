/** Writes a run's events as lines of time, process and description. Routine traffic such as heartbeats is left out. */
import type { ClientId, LinkId, ServerCommand, ServerMessage } from '@jwp/protocol'
import type { mqtt, ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { Delivery } from '../processes/delivery.js'
import type { Worker } from '../processes/groups/worker.js'
import type { MqttClient } from '../processes/mqtt/mqtt-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import { describeEvent } from './describe-event.js'
import { describeMessage } from './describe-message.js'
import { describePacket } from './describe-packet.js'

export class Transcript implements Observer {
  readonly watchesTopics = true
  readonly #world: World
  readonly #write: (line: string) => void

  constructor(world: World, write: (line: string) => void) {
    this.#world = world
    this.#write = write
  }

  serverStarted(server: ServerProcess): void {
    this.#record(server.id, 'starts')
  }

  serverEnded(server: ServerProcess): void {
    this.#record(server.id, server.endInfo)
  }

  serverThrew(server: ServerProcess, error: unknown): void {
    this.#record(
      server.id,
      `threw ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
    )
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    this.#record(
      server.id,
      describeEvent(event, (id) => id),
    )
  }

  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void {
    const text = describeMessage(message, (id) => id)
    if (text !== undefined) this.#record(`${server.id} -> ${server.peerOf(link)}`, text)
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    if (command.command === 'PONG' || command.command === 'SERVERS') return
    const text = JSON.stringify(command)
    this.#record(
      `${server.id} -> ${server.peerOfClient(client)}`,
      text.length > 160 ? `${text.slice(0, 160)}…` : text,
    )
  }

  clockCrashed(): void {
    this.#record('clock', 'crashed')
  }

  clockStarted(): void {
    this.#record('clock', 'starts')
  }

  clientPublished(client: ClientProcess, n: number): void {
    this.#record(client.options.name, `publishes ${client.publisher?.slice(0, 6)}:${n}`)
  }

  clientDelivered(client: ClientProcess, { publisher, n, index }: Delivery): void {
    this.#record(client.options.name, `got ${publisher.slice(0, 6)}:${n} at ${index}`)
  }

  clientEnded(client: ClientProcess): void {
    this.#record(client.options.name, 'crashed')
  }

  clientLostSession(client: ClientProcess): void {
    this.#record(client.options.name, 'has lost its session')
  }

  clientComplains(client: ClientProcess, info: string): void {
    this.#record(client.options.name, `complains: ${info}`)
  }

  mqttSends({ plan, connections }: MqttClient, packet: mqtt.ClientPacket): void {
    const text = describePacket(packet, this.#world.platform)
    if (text !== undefined) this.#record(`${plan.name} -> ${connections.at(-1)!.server.id}`, text)
  }

  mqttReceives({ plan, connections }: MqttClient, packet: mqtt.ServerPacket): void {
    const text = describePacket(packet, this.#world.platform)
    if (text !== undefined) this.#record(`${plan.name} <- ${connections.at(-1)!.server.id}`, text)
  }

  workerReports({ plan }: Worker, text: string): void {
    this.#record(plan.name, text)
  }

  faultStruck(text: string): void {
    this.#record('----', text)
  }

  #record(who: string, what: string): void {
    this.#write(`${this.#world.elapsedMs.toFixed(1).padStart(9)}  ${who.padEnd(16)}  ${what}`)
  }
}
