/** An MQTT.js publisher and subscriber with persistent sessions, which show whether a cluster keeps serving. */
import type { ExecutionContext } from 'ava'
import type { Host } from './host.js'
import type { Site } from './site.js'
import { MqttJs, type MqttJsClient } from './stock/mqtt-js.js'

const topic = 'dev/lamp/count'

export class SteadyTraffic {
  #sent = 0
  readonly #timer: NodeJS.Timeout

  /** The cluster must have the users `backend` and `lamp`. @param at the host of both clients; default: HAProxy */
  static async start(t: ExecutionContext, site: Site, at?: Host): Promise<SteadyTraffic> {
    const mqtt = new MqttJs(site)
    const reader = await mqtt.connect('backend', { session: 'steady-reader', ...(at && { at }) })
    await reader.subscribe(topic)
    return new SteadyTraffic(
      t,
      await mqtt.connect('lamp', { session: 'steady-writer', ...(at && { at }) }),
      reader,
    )
  }

  private constructor(
    private readonly t: ExecutionContext,
    private readonly writer: MqttJsClient,
    private readonly reader: MqttJsClient,
  ) {
    this.#timer = setInterval(() => this.#send(), 200)
    t.teardown(() => clearInterval(this.#timer))
  }

  get disconnections(): number {
    return this.writer.events('close').length + this.reader.events('close').length
  }

  /** Waits for a new message, and asserts that all earlier ones have arrived in order. QoS 1 may repeat them. */
  async assertComplete(): Promise<void> {
    const last = this.#send()
    await this.reader.untilReceived(topic, String(last))
    const numbers = [...new Set(this.reader.received(topic).map(Number))].slice(0, last)
    this.t.deepEqual(
      numbers,
      Array.from({ length: last }, (_, k) => k + 1),
    )
  }

  #send(): number {
    this.writer.send(topic, String(++this.#sent))
    return this.#sent
  }
}
