/** An MQTT client that sends only what it is told to, and acknowledges nothing by itself. */
import { connect, type Socket } from 'node:net'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import {
  generate,
  parser,
  type IConnectPacket,
  type IPublishPacket,
  type ISubscribePacket,
  type ISubscription,
  type Packet,
} from 'mqtt-packet'

export type Version = 4 | 5
export type ConnectFields = Partial<IConnectPacket>
type Of<Name> = Extract<Packet, { cmd: Name }>

export class RawMqtt {
  readonly socket: Socket
  /** Received packets that the test has not read yet. */
  readonly packets: Packet[] = []
  isClosed = false
  #lastId = 0

  constructor(
    t: Pick<ExecutionContext, 'teardown'>,
    port: number,
    readonly version: Version,
  ) {
    const reader = parser({ protocolVersion: version }).on('packet', (packet) => this.packets.push(packet))
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true })
      .on('data', (chunk: Buffer) => reader.parse(chunk))
      .on('error', () => undefined)
      .on('close', () => (this.isClosed = true))
    t.teardown(() => void this.socket.destroy())
  }

  /** Sends the packets in one write. A string is raw bytes in hexadecimal. */
  send(...packets: (Packet | string)[]): this {
    const encode = (packet: Packet | string) =>
      typeof packet === 'string'
        ? Buffer.from(packet, 'hex')
        : generate(packet, { protocolVersion: this.version })
    this.socket.write(Buffer.concat(packets.map(encode)))
    return this
  }

  connectPacket(fields: ConnectFields = {}): Packet {
    return { cmd: 'connect', clientId: '', protocolVersion: this.version, keepalive: 0, ...fields }
  }

  publishPacket(
    topic: string,
    payload: string | Buffer,
    fields: Partial<IPublishPacket> = {},
  ): IPublishPacket {
    return {
      cmd: 'publish',
      topic,
      payload,
      qos: 0,
      dup: false,
      retain: false,
      messageId: ++this.#lastId,
      ...fields,
    }
  }

  connect(fields: ConnectFields = {}): Promise<Of<'connack'>> {
    return this.send(this.connectPacket(fields)).take('connack')
  }

  /** Completes the exchange; QoS 1 by default. @returns its reason code */
  async publish(
    topic: string,
    payload: string | Buffer,
    fields: Partial<IPublishPacket> = {},
  ): Promise<number> {
    const packet = this.publishPacket(topic, payload, { qos: 1, ...fields })
    this.send(packet)
    if (packet.qos === 0) return 0
    const { reasonCode = 0 } = await this.take(packet.qos === 1 ? 'puback' : 'pubrec')
    if (packet.qos === 2) await this.send({ cmd: 'pubrel', messageId: packet.messageId! }).take('pubcomp')
    return reasonCode
  }

  /** @returns the reason code */
  async subscribe(
    topic: string,
    options: Partial<ISubscription> = {},
    properties: ISubscribePacket['properties'] = {},
  ): Promise<number> {
    this.send({
      cmd: 'subscribe',
      messageId: ++this.#lastId,
      subscriptions: [{ topic, qos: 0, ...options }],
      properties,
    })
    return (await this.take('suback')).granted[0] as number
  }

  /** The first packet of this type. */
  take<Name extends Packet['cmd']>(cmd: Name): Promise<Of<Name>> {
    return eventually(
      () => `${cmd} among ${JSON.stringify(this.packets).slice(0, 500)}`,
      () => {
        const at = this.packets.findIndex((packet) => packet.cmd === cmd)
        if (at === -1 && this.isClosed)
          throw new Error(`closed before ${cmd}: ${JSON.stringify(this.packets)}`)
        return at !== -1 && (this.packets.splice(at, 1)[0] as Of<Name>)
      },
    )
  }

  async text(): Promise<string> {
    return (await this.take('publish')).payload.toString()
  }

  /** The messages before the one with this payload. */
  async messagesUntil(last: string): Promise<IPublishPacket[]> {
    const messages: IPublishPacket[] = []
    for (;;) {
      const message = await this.take('publish')
      if (message.payload.toString() === last) return messages
      messages.push(message)
    }
  }

  async disconnect(fields: Partial<Of<'disconnect'>> = {}): Promise<void> {
    await this.send({ cmd: 'disconnect', ...fields }).closed()
  }

  /** Waits for the server to close. @returns the code in its DISCONNECT or CONNACK, if it has sent one */
  async closed(): Promise<number | undefined> {
    await eventually('the server closes', () => this.isClosed)
    const last = this.packets.at(-1)
    if (last?.cmd === 'connack') return last.reasonCode ?? last.returnCode
    return last?.cmd === 'disconnect' ? last.reasonCode : undefined
  }
}
