/** All clients of a chaos run: broadcast clients, topic clients, reconnecting devices, SSE readers and MQTT clients. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@jwp/client'
import { Random, type Endpoint } from '@jwp/protocol'
import { waitUntil } from '@jwp/transport'
import { BroadcastClient } from '../../../shared/workload/broadcast-client.js'
import { connectorFor } from '../../../shared/workload/client-connection.js'
import { auditDeliveries, type AuditResult, type Receipt } from '../../../shared/workload/delivery-audit.js'
import type { SteadyPublisher } from '../../../shared/workload/steady-publisher.js'
import type { Extra } from '../schedule/extra.js'
import { MqttMember } from './mqtt/mqtt-member.js'
import { judgeMqtt, type MqttResult } from './mqtt/mqtt-guarantee.js'
import type { CreateUser } from './named-users.js'
import { PageClients } from './pages/page-clients.js'
import { Device } from './readers/device.js'
import { EventStreamReader } from './readers/event-stream-reader.js'
import {
  judgeReading,
  referenceOrder,
  type ReadingResult,
  type TopicReader,
} from './readers/topic-guarantee.js'
import { drawFilters, everyTopic, topicOf, topics } from './readers/topics.js'
import { TopicClient } from './readers/topic-client.js'
import type { Span } from '../span.js'
import { timestampFaults } from '../checks/timestamp-guarantee.js'

export interface ChaosClientsOptions {
  readonly seed: number
  readonly clients: number
  /** Total message rate of the broadcast clients. Topic clients and MQTT clients each add a quarter. */
  readonly perSecond: number
  readonly extras: readonly Extra[]
  readonly servers: readonly Endpoint[]
  readonly createUser: CreateUser
}

export interface Verdict {
  readonly audit: AuditResult
  /** Result for the topic subscribers, or undefined if the run had none. */
  readonly topics: ReadingResult | undefined
  readonly devices: ReadingResult | undefined
  readonly mqtt: MqttResult | undefined
  /** Number of refused device logins. */
  readonly refusedLogins: number
  readonly timestampFaults: readonly string[]
  /** Messages that were reported to clients as no longer kept. */
  readonly missed: number
}

/** One client's connection events and received messages, saved to help debug a violated guarantee. */
export interface ClientRecord {
  readonly name: string
  readonly eventLog: readonly string[]
  readonly received: readonly Receipt[]
}

const topicClientCount = 3
const users = ['ann', 'bob']
const devicesOfEach = ['phone', 'laptop']
/** Every nth client connects over WebSocket, as a browser page does. */
const pageEvery = 3
/** How long to wait for outstanding deliveries before counting them as lost. */
const drainLimitMs = 30_000

export class ChaosClients {
  readonly broadcastClients: readonly BroadcastClient[]
  readonly pageCount: number
  readonly #topicClients: readonly TopicClient[]
  readonly #devices: readonly Device[]
  readonly #pages: PageClients | undefined
  readonly #streams: readonly EventStreamReader[]
  readonly #mqtt: readonly MqttMember[]

  /** Connects all clients. Resolves once they are ready to receive messages. */
  static async join(options: ChaosClientsOptions): Promise<ChaosClients> {
    const { extras } = options
    const pages = extras.includes('web') ? new PageClients() : undefined
    const broadcastClients = await joinBroadcastClients(options, pages)
    const topicClients = extras.includes('topics') ? await joinTopicClients(options) : []
    const devices = extras.includes('devices') ? await joinDevices(options) : []
    const streams = extras.includes('web') ? [await EventStreamReader.join(options.servers)] : []
    const mqtt = extras.includes('mqtt')
      ? await MqttMember.joinAll(options.servers, options.perSecond / 4)
      : []
    return new ChaosClients(broadcastClients, topicClients, devices, pages, streams, mqtt)
  }

  private constructor(
    broadcastClients: readonly BroadcastClient[],
    topicClients: readonly TopicClient[],
    devices: readonly Device[],
    pages: PageClients | undefined,
    streams: readonly EventStreamReader[],
    mqtt: readonly MqttMember[],
  ) {
    this.#mqtt = mqtt
    this.#streams = streams
    this.broadcastClients = broadcastClients
    this.pageCount = pages === undefined ? 0 : broadcastClients.filter((_member, at) => isPage(at)).length
    this.#topicClients = topicClients
    this.#devices = devices
    this.#pages = pages
  }

  /** Number of clients and SSE readers that receive every broadcast. */
  get receiverCount(): number {
    return this.broadcastClients.length + this.#streams.length
  }

  get publishers(): readonly SteadyPublisher[] {
    return [...this.broadcastClients, ...this.#topicClients, ...this.#mqtt].map(({ publisher }) => publisher)
  }

  start(): void {
    const { publishers } = this
    for (const [at, publisher] of publishers.entries()) publisher.start(at / publishers.length)
    for (const device of this.#devices) device.start()
  }

  /** Stops publishing, then waits until all messages are acknowledged and delivered, or until the timeout. */
  async settle(): Promise<void> {
    for (const publisher of this.publishers) publisher.stop()
    const allAreBack = Promise.all(this.#devices.map((device) => device.stay()))
    await Promise.race([allAreBack, sleep(drainLimitMs, undefined, { ref: false })])
    await waitUntil(() => this.#isComplete(), { everyMs: 20, limitMs: drainLimitMs })
    await waitUntil(() => this.#haveReadAll(), { everyMs: 200, limitMs: drainLimitMs })
    // Wait for late duplicates.
    await sleep(500)
  }

  /**
   * Checks all deliveries against the guarantees.
   * @param faultSpans the periods during which faults were active
   */
  judge(hasTotalOrder: (receipt: Receipt) => boolean, faultSpans: readonly Span[]): Verdict {
    const receivers = this.broadcastClients.map((member) => member.notes())
    const mayRepeat = !receivers.every(({ received }) => received.every(hasTotalOrder))
    const streams = this.#streams.map((stream) => stream.notes(mayRepeat))
    const published = this.broadcastClients.map((member) => member.publisher.notes())
    const everybody = [...this.broadcastClients, ...this.#topicClients, ...this.#devices]
    const topicClients = this.#topicClients.map((topicClient) => topicClient.notes())
    const devices = this.#devices.map((device) => device.notes(faultSpans))
    return {
      audit: auditDeliveries(published, [...receivers, ...streams], hasTotalOrder),
      topics: topicClients.length > 0 ? this.#judgeReaders(topicClients, hasTotalOrder) : undefined,
      devices: devices.length > 0 ? this.#judgeReaders(devices, hasTotalOrder) : undefined,
      mqtt: this.#mqtt.length > 0 ? this.#judgeMqtt(hasTotalOrder) : undefined,
      refusedLogins: this.#devices.reduce((sum, { refusals }) => sum + refusals, 0),
      timestampFaults: timestampFaults(receivers, hasTotalOrder),
      missed: everybody.reduce((sum, { missed }) => sum + missed, 0),
    }
  }

  get records(): ClientRecord[] {
    const read = ({ name, visits }: TopicReader, eventLog: readonly string[]): ClientRecord => ({
      name,
      eventLog,
      received: visits.flatMap(({ received }) => received),
    })
    return [
      ...this.broadcastClients.map((member) => ({ ...member.notes(), eventLog: member.eventLog })),
      ...this.#streams.map((stream) => ({ ...stream.notes(false), eventLog: [] })),
      ...this.#topicClients.map((topicClient) => read(topicClient.notes(), topicClient.eventLog)),
      ...this.#devices.map((device) => read(device.notes([]), device.eventLog)),
      ...this.#mqtt.map((member) => ({ ...member.notes(), eventLog: member.eventLog })),
    ]
  }

  leave(): void {
    for (const each of [...this.broadcastClients, ...this.#topicClients, ...this.#devices, ...this.#streams])
      each.leave()
    for (const member of this.#mqtt) member.leave()
    this.#pages?.close()
  }

  #isComplete(): boolean {
    const sent = this.broadcastClients.reduce((sum, { publisher }) => sum + publisher.notes().sent, 0)
    return (
      this.publishers.every(({ unacknowledged }) => unacknowledged === 0) &&
      this.broadcastClients.every(({ receivedCount }) => receivedCount >= sent) &&
      this.#streams.every((stream) => stream.notes(true).received.length >= sent)
    )
  }

  #haveReadAll(): boolean {
    const readers = [
      ...this.#topicClients.map((topicClient) => topicClient.notes()),
      ...this.#devices.map((each) => each.notes([])),
    ]
    return this.#judgeReaders(readers, () => true).lost === 0 && this.#judgeMqtt(() => true).lost === 0
  }

  #judgeMqtt(hasTotalOrder: (receipt: Receipt) => boolean): MqttResult {
    return judgeMqtt(
      this.#mqtt.map((member) => member.notes()),
      hasTotalOrder,
    )
  }

  #judgeReaders(
    readers: readonly TopicReader[],
    hasTotalOrder: (receipt: Receipt) => boolean,
  ): ReadingResult {
    const spoken = this.#topicClients.map(({ publisher }) => publisher.notes())
    const positions = referenceOrder(this.#topicClients.map((topicClient) => topicClient.notes()))
    return judgeReading(spoken, readers, { topicOf, hasTotalOrder, positions })
  }
}

const isPage = (at: number): boolean => at % pageEvery === 1

/** With the `users` extra, half of the non-WebSocket clients log in as named users. */
const isNamed = (at: number): boolean => at % pageEvery === 0

const atOneOf = (servers: readonly Endpoint[], at: number): Endpoint => servers[at % servers.length]!

function joinBroadcastClients(
  { clients, perSecond, servers, extras, createUser }: ChaosClientsOptions,
  pages: PageClients | undefined,
): Promise<BroadcastClient[]> {
  return Promise.all(
    Array.from({ length: clients }, async (_, at) => {
      const name = `c${at + 1}`
      const login = extras.includes('users') && isNamed(at) ? await createUser(name, servers) : {}
      const open =
        pages !== undefined && isPage(at)
          ? pages.open
          : connectorFor((options) => connect({ ...options, ...login }))
      return BroadcastClient.join(name, atOneOf(servers, at), perSecond / clients, open)
    }),
  )
}

/** Connects the topic clients. The first subscribes to every topic, and provides the reference order. */
function joinTopicClients({ seed, perSecond, servers, extras }: ChaosClientsOptions): Promise<TopicClient[]> {
  // The topics of MQTT clients are judged separately.
  const all = extras.includes('mqtt') ? topics : [everyTopic]
  const random = new Random(seed)
  return Promise.all(
    Array.from({ length: topicClientCount }, (_, at) => {
      const filters = at === 0 ? all : drawFilters(random)
      return TopicClient.join(`t${at + 1}`, atOneOf(servers, at), perSecond / 4 / topicClientCount, filters)
    }),
  )
}

async function joinDevices({ seed, servers, createUser }: ChaosClientsOptions): Promise<Device[]> {
  const random = new Random(seed + 1)
  const logins = await Promise.all(users.map((user) => createUser(user, servers)))
  const all = users.flatMap((user, at) =>
    devicesOfEach.map((device) => ({ user, device, login: logins[at]! })),
  )
  return Promise.all(
    all.map((each, at) =>
      Device.join({ ...each, servers, filters: drawFilters(random), seed: seed + 2 + at }),
    ),
  )
}
