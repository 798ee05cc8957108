/**
 * Writes a readable transcript of a small simulation. Some messages appear only if the script's `show` command asks for
 * them: election polls, join checks, log replication, batch acknowledgements, the order of succession and refusals.
 */
import type { Address, ClientId, LinkId, PublisherId, ServerCommand, ServerMessage } from '@jwp/protocol'
import type { mqtt, ServerEvent } from '@jwp/server/core'
import { nodePlatform } from '@jwp/simulator'
import type { Observer } from '@jwp/simulator/world'
import { describeEvent } from '#dist/world/trace/describe-event.js'
import { describeMessage, shortPublisher } from '#dist/world/trace/describe-message.js'
import { describePacket } from '#dist/world/trace/describe-packet.js'
import type { ClientProcess } from '#dist/world/processes/client-process.js'
import type { Delivery } from '#dist/world/processes/delivery.js'
import type { ForeignServer } from '#dist/world/processes/foreign-server.js'
import type { Worker } from '#dist/world/processes/groups/worker.js'
import type { MqttClient } from '#dist/world/processes/mqtt/mqtt-client.js'
import type { ServerProcess } from '#dist/world/processes/server-process.js'

export const topics = ['polls', 'checks', 'log', 'held', 'heirs', 'refusals'] as const
export type Topic = (typeof topics)[number]

export class TranscriptRecorder implements Observer {
  readonly watchesTopics = true
  readonly lines: string[] = []
  readonly #shown: ReadonlySet<Topic>
  readonly #clientOf = new Map<string, string>()
  /** False during setup, which is not recorded. */
  isRecording = false

  constructor(shown: ReadonlySet<Topic>) {
    this.#shown = shown
  }

  say(who: string, what: string): void {
    if (this.isRecording) this.lines.push(`${who.padEnd(12)}  ${what}`.trimEnd())
  }

  serverStarted(server: ServerProcess): void {
    this.say(shortName(server.id), 'starts')
  }

  serverEnded(server: ServerProcess): void {
    this.say(shortName(server.id), server.endInfo)
  }

  serverThrew(server: ServerProcess, error: unknown): void {
    this.say(shortName(server.id), `threw ${String(error)}`)
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event === 'refused' && !this.#shown.has('refusals')) return
    // These events are recorded on the client's side.
    if (['login', 'disconnect', 'subscription-refused'].includes(event.event)) return
    this.say(shortName(server.id), describeEvent(event, shortName))
  }

  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void {
    const topic = topicOf(message)
    if (topic === 'never' || (topic !== undefined && !this.#shown.has(topic))) return
    const text = describeMessage(message, shortName)
    if (text !== undefined)
      this.say(`${shortName(server.id)} -> ${server.peerOf(link)}`, this.#withClientNames(text))
  }

  clientLoggedIn(client: ClientProcess): void {
    if (client.publisher !== undefined)
      this.#clientOf.set(shortPublisher(client.publisher), client.options.name)
    this.say(client.options.name, `is logged in at ${client.endpoint?.replace(/:\d+$/, '')}`)
  }

  clientDelivered(client: ClientProcess, { publisher, text }: Delivery): void {
    this.say(client.options.name, `got "${text}" of ${this.nameOfPublisher(publisher)}`)
  }

  clientAcknowledged(client: ClientProcess, n: number): void {
    this.say(client.options.name, `is told that its ${n} is ${client.options.ackLevel}`)
  }

  clientEnded(client: ClientProcess): void {
    if (client.isShared) this.say(client.options.name, 'ends')
  }

  serverTells(server: ServerProcess, _: ClientId, command: ServerCommand): void {
    if (command.command === 'AUTHENTICATION_FAIL')
      this.say(shortName(server.id), `tells a client: ${command.info}`)
  }

  clientComplains(client: ClientProcess, info: string): void {
    this.say(client.options.name, `complains: ${info}`)
  }

  mqttSends({ plan, connections }: MqttClient, packet: mqtt.ClientPacket): void {
    const text = describePacket(packet, nodePlatform)
    if (text !== undefined) this.say(`${plan.name} -> ${connections.at(-1)!.server.host}`, text)
  }

  mqttReceives({ plan }: MqttClient, packet: mqtt.ServerPacket): void {
    const text = describePacket(packet, nodePlatform)
    if (text !== undefined) this.say(plan.name, `got ${text}`)
  }

  workerReports({ plan }: Worker, text: string): void {
    this.say(plan.name, text)
  }

  occupantSees(name: string, text: string): void {
    this.say(name, text)
  }

  foreignAsked(foreign: ForeignServer, host: string, message: ServerMessage): void {
    if (message.type === 'AUTHENTICATE' && message.dry && !this.#shown.has('polls')) return
    this.say(foreign.host, `of another version, is asked by ${host}: ${message.type}`)
  }

  foreignAnswered(foreign: ForeignServer, target: Address, answers: readonly ServerMessage[]): void {
    const words = answers.map((answer) => ('info' in answer ? answer.info : answer.type))
    this.say(foreign.host, `of another version, receives from ${target.name}: ${words.join()}`)
  }

  nameOfPublisher(publisher: PublisherId): string {
    const short = shortPublisher(publisher)
    return this.#clientOf.get(short) ?? short
  }

  #withClientNames(text: string): string {
    return text.replace(
      /\b[0-9a-f]{6}(?:\.[0-9a-f]{3})?(?=:\d)/g,
      (short) => this.#clientOf.get(short) ?? short,
    )
  }
}

/** Omits the suffix `#1` of a server's first incarnation. */
export function shortName(id: string): string {
  return id.replace(/#1$/, '')
}

/** The `show` topic that enables this message, or undefined if it is always shown. */
function topicOf(message: ServerMessage): Topic | 'never' | undefined {
  switch (message.type) {
    case 'AUTHENTICATE':
      return message.dry ? 'polls' : undefined
    case 'REFUSE':
      return message.why === 'rooted' || message.why === 'orphan' ? 'polls' : 'refusals'
    case 'CHECK':
    case 'CHECK_RESULT':
      return 'checks'
    case 'LOG':
      return message.runs.length === 0 ? 'never' : 'log'
    case 'ACK':
    case 'HELD':
      return 'held'
    case 'PATH':
      return 'heirs'
    case 'LOGIN_REQUEST':
    case 'LOGIN_ALLOWED':
    case 'LOGIN_DENIED':
    case 'UP':
    case 'LEAVE':
    case 'AUTHENTICATION_SUCCESS':
    case 'AUTHENTICATION_FAIL':
    case 'SNAPSHOT':
    case 'SNAPSHOT_PART':
      return undefined
    default:
      return 'never'
  }
}
