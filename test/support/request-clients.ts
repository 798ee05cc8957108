/** Library and MQTT.js clients for tests of requests and properties. They close with their test. */
import { connect, type Broadcast, type Connection, type ConnectOptions } from '@jwp/client'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import { connectAsync, type IClientOptions, type IPublishPacket, type MqttClient } from 'mqtt'

export async function libraryAt(
  t: ExecutionContext,
  port: number,
  options: Partial<ConnectOptions> = {},
  open = connect,
): Promise<Connection> {
  const connection = await open({ servers: [`localhost:${port}`], ...options })
  t.teardown(() => connection.close({ now: true }))
  return connection
}

/** Subscribes, and returns a function that reads the next message. */
export async function readerOf(connection: Connection, filter: string): Promise<() => Promise<Broadcast>> {
  const subscription = connection.subscribe(filter)
  await subscription.ready
  return async () => (await subscription[Symbol.asyncIterator]().next()).value as Broadcast
}

export interface MqttPeer {
  readonly client: MqttClient
  readonly next: () => Promise<IPublishPacket>
  readonly publish: (
    topic: string,
    payload: string | Buffer,
    properties?: IPublishPacket['properties'],
  ) => Promise<unknown>
  /** Answers the next request with its own payload, and returns the request. */
  readonly echo: () => Promise<IPublishPacket>
}

export async function mqttAt(
  t: ExecutionContext,
  port: number,
  filters: string | string[],
  options: IClientOptions = {},
): Promise<MqttPeer> {
  const client = await connectAsync({
    host: '127.0.0.1',
    port,
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...options,
  })
  t.teardown(() => void client.end(true))
  client.on('error', () => undefined)
  const received: IPublishPacket[] = []
  client.on('message', (_topic, _payload, packet) => received.push(packet))
  await client.subscribeAsync(filters, { qos: 1 })
  const next: MqttPeer['next'] = () => eventually('an MQTT message arrives', () => received.shift())
  const publish: MqttPeer['publish'] = (topic, payload, properties = {}) =>
    client.publishAsync(topic, payload, { qos: 1, properties })
  const echo: MqttPeer['echo'] = async () => {
    const request = await next()
    const { responseTopic, correlationData } = request.properties!
    await publish(responseTopic!, request.payload, { correlationData: correlationData! })
    return request
  }
  return { client, next, publish, echo }
}
