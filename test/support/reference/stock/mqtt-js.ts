/** MQTT.js clients on a client host. They use QoS 1, and default options apart from their login, session and will. */
import type { IClientOptions } from 'mqtt'
import { publicName, type User } from '../credentials.js'
import type { Host } from '../host.js'
import type { Program } from '../program.js'
import { proxyPorts } from '../proxies.js'
import type { Site } from '../site.js'
import type { Command } from './mqtt-js-process.js'
import { startNodeProgram } from './node-program.js'

export interface Login {
  /** The client id of a persistent session. Default: a clean session. */
  readonly session?: string
  /** Connects to this host's broker. Default: through HAProxy. */
  readonly at?: Host
  /** The topic of the will, whose text is `offline`. */
  readonly will?: string
  /** In seconds. Default: 60. */
  readonly keepalive?: number
}

/** One process, with any number of clients. */
export class MqttJs {
  readonly program: Program
  readonly #site: Site
  #clientCount = 0

  constructor(site: Site, host = site.client) {
    this.#site = site
    this.program = startNodeProgram(host, 'mqtt-js-process')
  }

  /** Starts a client without waiting for its CONNACK. */
  open(username: User, { session, at, will, keepalive }: Login = {}): MqttJsClient {
    const url = at === undefined ? `mqtts://${publicName}:${proxyPorts.mqtt}` : `mqtts://${at.name}:3781`
    const options: IClientOptions = {
      username,
      password: this.#site.credentials.passwords[username],
      ...(session !== undefined && { clientId: session, clean: false }),
      ...(keepalive !== undefined && { keepalive }),
      ...(will !== undefined && { will: { topic: will, payload: 'offline', qos: 1 } }),
    }
    return new MqttJsClient(this.program, `${session ?? username}#${++this.#clientCount}`, url, options)
  }

  async connect(username: User, login?: Login): Promise<MqttJsClient> {
    const client = this.open(username, login)
    await client.untilConnected()
    return client
  }
}

export class MqttJsClient {
  readonly name: string
  readonly #program: Program

  constructor(program: Program, name: string, url: string, options: IClientOptions) {
    this.name = name
    this.#program = program
    this.#send({ client: name, do: 'connect', url, options })
  }

  /** The details of each event of one kind so far. A `connect` is `new` or `resumed`. */
  events(kind: 'connect' | 'close' | 'error' | 'suback' | 'puback' | 'message'): string[] {
    return this.#program.lines(`${this.name} ${kind}`)
  }

  /** The texts that have arrived on a topic. */
  received(topic: string): string[] {
    return this.#program.lines(`${this.name} message ${topic}`)
  }

  get isConnected(): boolean {
    const changes = this.#program.lines(this.name).filter((event) => /^(connect|close) /.test(event))
    return changes.at(-1)?.startsWith('connect') === true
  }

  /** @throws Error if a CONNACK has refused the client, since it then gives up */
  untilConnected(): Promise<void> {
    return this.#until('is connected', () => {
      const refusal = this.events('error').find((message) => message.startsWith('Connection refused'))
      if (refusal !== undefined) throw new Error(`${this.name} is stranded: ${refusal}`)
      return this.isConnected
    })
  }

  untilReceived(topic: string, text: string): Promise<void> {
    return this.#until(`receives "${text}" on ${topic}`, () => this.received(topic).includes(text))
  }

  untilAcknowledged(text: string): Promise<void> {
    return this.#until(`gets the PUBACK for "${text}"`, () => this.events('puback').includes(text))
  }

  subscribe(filter: string): Promise<void> {
    this.#send({ client: this.name, do: 'subscribe', filter })
    return this.#until(`has subscribed to ${filter}`, () => this.events('suback').includes(filter))
  }

  /** Publishes without waiting for the PUBACK. */
  send(topic: string, text: string): void {
    this.#send({ client: this.name, do: 'publish', topic, text })
  }

  /** @param text must differ from this client's earlier ones */
  publish(topic: string, text: string): Promise<void> {
    this.send(topic, text)
    return this.untilAcknowledged(text)
  }

  end(): Promise<void> {
    this.#send({ client: this.name, do: 'end' })
    return this.#until('has disconnected', () => !this.isConnected)
  }

  #send(command: Command): void {
    this.#program.write(JSON.stringify(command))
  }

  #until(what: string, holds: () => boolean): Promise<void> {
    return this.#program.until(`${this.name} ${what}`, holds)
  }
}
