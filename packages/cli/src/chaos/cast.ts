/** All clients of a chaos run: broadcast clients, topic clients, reconnecting devices, SSE readers and MQTT clients. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@jwp/client'
import { Random, type Endpoint } from '@jwp/protocol'
import { waitUntil } from '@jwp/transport'
import { AudienceMember } from '../demo/audience-member.js'
import { openLineBy } from '../demo/client-line.js'
import { auditDeliveries, type AuditResult, type Receipt } from '../demo/delivery-audit.js'
import type { SteadyPublisher } from '../demo/steady-publisher.js'
import type { Extra } from './extra.js'
import { MqttMember } from './mqtt/mqtt-member.js'
import { judgeMqtt, type MqttResult } from './mqtt/mqtt-promise.js'
import type { CreateUser } from './named-users.js'
import { PageClients } from './pages/page-clients.js'
import { Device } from './readers/device.js'
import { EventStreamReader } from './readers/event-stream-reader.js'
import { judgeReading, placesOf, type ReadingResult, type TopicReader } from './readers/reading-promise.js'
import { drawFilters, everyTopic, topicOf, topics } from './readers/rooms.js'
import { TopicSpeaker } from './readers/topic-speaker.js'
import type { Span } from './span.js'
import { timestampFaults } from './timestamp-promise.js'

export interface CastOptions {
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
export interface Witness {
  readonly name: string
  readonly story: readonly string[]
  readonly received: readonly Receipt[]
}

const speakerCount = 3
const users = ['ann', 'bob']
const devicesOfEach = ['phone', 'laptop']
/** Every nth client connects over WebSocket, as a browser page does. */
const pageEvery = 3
/** How long to wait for outstanding deliveries before counting them as lost. */
const drainLimitMs = 30_000

export class Cast {
  readonly audience: readonly AudienceMember[]
  readonly pageCount: number
  readonly #speakers: readonly TopicSpeaker[]
  readonly #devices: readonly Device[]
  readonly #pages: PageClients | undefined
  readonly #streams: readonly EventStreamReader[]
  readonly #mqtt: readonly MqttMember[]

  /** Connects all clients. Resolves once they are ready to receive messages. */
  static async join(options: CastOptions): Promise<Cast> {
    const { extras } = options
    const pages = extras.includes('web') ? new PageClients() : undefined
    const audience = await joinAudience(options, pages)
    const speakers = extras.includes('topics') ? await joinSpeakers(options) : []
    const devices = extras.includes('devices') ? await joinDevices(options) : []
    const streams = extras.includes('web') ? [await EventStreamReader.join(options.servers)] : []
    const mqtt = extras.includes('mqtt')
      ? await MqttMember.joinAll(options.servers, options.perSecond / 4)
      : []
    return new Cast(audience, speakers, devices, pages, streams, mqtt)
  }

  private constructor(
    audience: readonly AudienceMember[],
    speakers: readonly TopicSpeaker[],
    devices: readonly Device[],
    pages: PageClients | undefined,
    streams: readonly EventStreamReader[],
    mqtt: readonly MqttMember[],
  ) {
    this.#mqtt = mqtt
    this.#streams = streams
    this.audience = audience
    this.pageCount = pages === undefined ? 0 : audience.filter((_member, at) => isPage(at)).length
    this.#speakers = speakers
    this.#devices = devices
    this.#pages = pages
  }

  /** Number of clients and SSE readers that receive every broadcast. */
  get receiverCount(): number {
    return this.audience.length + this.#streams.length
  }

  get publishers(): readonly SteadyPublisher[] {
    return [...this.audience, ...this.#speakers, ...this.#mqtt].map(({ publisher }) => publisher)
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
   * @param troubles the periods during which faults were active
   */
  judge(hasOneOrder: (receipt: Receipt) => boolean, troubles: readonly Span[]): Verdict {
    const receivers = this.audience.map((member) => member.notes())
    const mayRepeat = !receivers.every(({ received }) => received.every(hasOneOrder))
    const streams = this.#streams.map((stream) => stream.notes(mayRepeat))
    const published = this.audience.map((member) => member.publisher.notes())
    const everybody = [...this.audience, ...this.#speakers, ...this.#devices]
    const speakers = this.#speakers.map((speaker) => speaker.notes())
    const devices = this.#devices.map((device) => device.notes(troubles))
    return {
      audit: auditDeliveries(published, [...receivers, ...streams], hasOneOrder),
      topics: speakers.length > 0 ? this.#judgeReaders(speakers, hasOneOrder) : undefined,
      devices: devices.length > 0 ? this.#judgeReaders(devices, hasOneOrder) : undefined,
      mqtt: this.#mqtt.length > 0 ? this.#judgeMqtt(hasOneOrder) : undefined,
      refusedLogins: this.#devices.reduce((sum, { refusals }) => sum + refusals, 0),
      timestampFaults: timestampFaults(receivers, hasOneOrder),
      missed: everybody.reduce((sum, { missed }) => sum + missed, 0),
    }
  }

  get witnesses(): Witness[] {
    const read = ({ name, visits }: TopicReader, story: readonly string[]): Witness => ({
      name,
      story,
      received: visits.flatMap(({ received }) => received),
    })
    return [
      ...this.audience.map((member) => ({ ...member.notes(), story: member.story })),
      ...this.#streams.map((stream) => ({ ...stream.notes(false), story: [] })),
      ...this.#speakers.map((speaker) => read(speaker.notes(), speaker.story)),
      ...this.#devices.map((device) => read(device.notes([]), device.story)),
      ...this.#mqtt.map((member) => ({ ...member.notes(), story: member.story })),
    ]
  }

  leave(): void {
    for (const each of [...this.audience, ...this.#speakers, ...this.#devices, ...this.#streams]) each.leave()
    for (const member of this.#mqtt) member.leave()
    this.#pages?.close()
  }

  #isComplete(): boolean {
    const sent = this.audience.reduce((sum, { publisher }) => sum + publisher.notes().sent, 0)
    return (
      this.publishers.every(({ unacknowledged }) => unacknowledged === 0) &&
      this.audience.every(({ receivedCount }) => receivedCount >= sent) &&
      this.#streams.every((stream) => stream.notes(true).received.length >= sent)
    )
  }

  #haveReadAll(): boolean {
    const readers = [
      ...this.#speakers.map((speaker) => speaker.notes()),
      ...this.#devices.map((each) => each.notes([])),
    ]
    return this.#judgeReaders(readers, () => true).lost === 0 && this.#judgeMqtt(() => true).lost === 0
  }

  #judgeMqtt(hasOneOrder: (receipt: Receipt) => boolean): MqttResult {
    return judgeMqtt(
      this.#mqtt.map((member) => member.notes()),
      hasOneOrder,
    )
  }

  #judgeReaders(readers: readonly TopicReader[], hasOneOrder: (receipt: Receipt) => boolean): ReadingResult {
    const spoken = this.#speakers.map(({ publisher }) => publisher.notes())
    const places = placesOf(this.#speakers.map((speaker) => speaker.notes()))
    return judgeReading(spoken, readers, { topicOf, hasOneOrder, places })
  }
}

const isPage = (at: number): boolean => at % pageEvery === 1

/** With the `users` extra, half of the non-WebSocket clients log in as named users. */
const isNamed = (at: number): boolean => at % pageEvery === 0

const atOneOf = (servers: readonly Endpoint[], at: number): Endpoint => servers[at % servers.length]!

function joinAudience(
  { clients, perSecond, servers, extras, createUser }: CastOptions,
  pages: PageClients | undefined,
): Promise<AudienceMember[]> {
  return Promise.all(
    Array.from({ length: clients }, async (_, at) => {
      const name = `c${at + 1}`
      const login = extras.includes('users') && isNamed(at) ? await createUser(name, servers) : {}
      const open =
        pages !== undefined && isPage(at)
          ? pages.open
          : openLineBy((options) => connect({ ...options, ...login }))
      return AudienceMember.join(name, atOneOf(servers, at), perSecond / clients, open)
    }),
  )
}

/** Connects the topic clients. The first subscribes to every topic, and provides the reference order. */
function joinSpeakers({ seed, perSecond, servers, extras }: CastOptions): Promise<TopicSpeaker[]> {
  // The topics of MQTT clients are judged separately.
  const all = extras.includes('mqtt') ? topics : [everyTopic]
  const random = new Random(seed)
  return Promise.all(
    Array.from({ length: speakerCount }, (_, at) => {
      const filters = at === 0 ? all : drawFilters(random)
      return TopicSpeaker.join(`t${at + 1}`, atOneOf(servers, at), perSecond / 4 / speakerCount, filters)
    }),
  )
}

async function joinDevices({ seed, servers, createUser }: CastOptions): Promise<Device[]> {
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
