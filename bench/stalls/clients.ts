/** Clients that send exactly what a row tells them, and wait for the answer. */
import { connect, type Socket } from 'node:net'
import { generate, parser, type IConnectPacket, type Packet } from 'mqtt-packet'
import { host } from '../peers/peer-processes.js'

export type Fields = Readonly<Record<string, unknown>>

abstract class Client<Answer> {
  readonly socket: Socket
  readonly closed: Promise<void>
  /** The messages that have been delivered. */
  deliveries = 0
  readonly #answers: Answer[] = []
  #wake = (): void => {}

  constructor(port: number) {
    this.socket = connect({ port, host, noDelay: true }).on('error', () => undefined)
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve(this.#wake())))
  }

  close(): void {
    this.socket.destroy()
  }

  /** Waits until this many messages have been delivered in all. */
  async receive(count: number): Promise<void> {
    while (this.deliveries < count) await this.#more()
  }

  protected took(answer?: Answer): void {
    if (answer === undefined) this.deliveries++
    else this.#answers.push(answer)
    this.#wake()
  }

  /** Skips other answers. */
  protected async first(isWanted: (answer: Answer) => boolean): Promise<Answer> {
    for (;;) {
      const at = this.#answers.findIndex(isWanted)
      if (at !== -1) return this.#answers.splice(0, at + 1)[at]!
      await this.#more()
    }
  }

  #more(): Promise<void> {
    if (this.socket.closed) throw new Error(`closed after ${JSON.stringify(this.#answers.at(-1))}`)
    return new Promise((resolve) => (this.#wake = resolve))
  }
}

const features = 'ack resume topics refusals renewal history raw groups logout rooms retained'.split(' ')
const delivery = '{"command":"ACTIVITY_BROADCAST"'

export class JsonClient extends Client<Fields> {
  /** The answer to LOGIN. */
  welcome: Fields = {}
  #lastId = 0
  #rest = ''

  constructor(port: number) {
    super(port)
    this.socket.setEncoding('latin1').on('data', (text: string) => {
      const lines = text.split('\n')
      lines[0] = this.#rest + lines[0]
      this.#rest = lines.pop()!
      for (const line of lines)
        this.took(line.startsWith(delivery) ? undefined : (JSON.parse(line) as Fields))
    })
  }

  async login(fields: Fields = {}): Promise<this> {
    const login = { command: 'LOGIN', username: 'anonymous', features, broadcasts: false, ...fields }
    this.welcome = await this.ask(login, 'LOGIN_SUCCESS')
    return this
  }

  send(command: Fields): void {
    this.socket.write(`${JSON.stringify(command)}\n`)
  }

  ask(command: Fields, answer: string): Promise<Fields> {
    this.send(command)
    return this.next(answer)
  }

  /** @throws Error if a refusal comes first */
  async next(name: string, isWanted: (answer: Fields) => boolean = () => true): Promise<Fields> {
    const answer = await this.first((each) =>
      each['command'] === name ? isWanted(each) : /FAIL|INVALID|NOT_/.test(each['command'] as string),
    )
    if (answer['command'] !== name) throw new Error(JSON.stringify(answer))
    return answer
  }

  /** Publishes these messages, and waits until all are committed. */
  async publish(count: number, messageOf: (k: number) => Fields): Promise<void> {
    for (let k = 0; k < count;) {
      let lines = ''
      while (k < count && lines.length < 65_536)
        lines += `${JSON.stringify({ command: 'ACTIVITY_MESSAGE', id: ++this.#lastId, ...messageOf(k++) })}\n`
      await new Promise((resolve) => this.socket.write(lines, resolve))
    }
    await this.next('ACTIVITY_ACK', ({ id }) => id === this.#lastId)
  }
}

export class MqttClient extends Client<Packet> {
  constructor(port: number) {
    super(port)
    const reader = parser({ protocolVersion: 5 }).on('packet', (packet) => {
      if (packet.cmd === 'pubrel') this.send({ cmd: 'pubcomp', messageId: packet.messageId! })
      if (packet.cmd !== 'publish') return this.took(packet)
      if (packet.qos > 0)
        this.send({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId: packet.messageId! })
      this.took()
    })
    this.socket.on('data', (bytes: Buffer) => reader.parse(bytes))
  }

  async connect(fields: Partial<IConnectPacket> = {}): Promise<this> {
    await this.ask({ cmd: 'connect', clientId: '', protocolVersion: 5, keepalive: 0, ...fields }, 'connack')
    return this
  }

  async subscribe(topics: readonly string[], qos: 0 | 1 | 2 = 1): Promise<this> {
    const subscriptions = topics.map((topic) => ({ topic, qos }))
    await this.ask({ cmd: 'subscribe', messageId: 1, subscriptions }, 'suback')
    return this
  }

  disconnect(): Promise<void> {
    this.send({ cmd: 'disconnect' })
    return this.closed
  }

  send(packet: Packet): void {
    this.socket.write(generate(packet, { protocolVersion: 5 }))
  }

  /** @throws Error if the answer is a refusal */
  async ask(packet: Packet, name: Packet['cmd']): Promise<void> {
    this.send(packet)
    const answer = await this.first(({ cmd }) => cmd === name)
    const { reasonCode = 0, granted = [] } = answer as { reasonCode?: number; granted?: number[] }
    if (Math.max(reasonCode, ...granted) >= 128) throw new Error(JSON.stringify(answer))
  }
}

/** Runs `count` tasks, up to `width` at once. */
export async function inParallel(
  count: number,
  task: (k: number) => Promise<unknown>,
  width = 250,
): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    while (next < count) await task(next++)
  }
  await Promise.all(Array.from({ length: width }, work))
}
