/** An MQTT.js client of the rehearsal, through HAProxy, whose connections are recorded. */
import type { TLSSocket } from 'node:tls'
import { connect, type IClientOptions, type MqttClient } from 'mqtt'
import { publicName } from '#support/reference/credentials.js'
import { proxyPorts } from '#support/reference/proxies.js'
import { lagMs, passwordOf, record, settings } from './harness.js'

const attempts = new Map<string, number>()

/** @param hasStatus it retains `online ATTEMPT` on its status topic, and has the will `offline ATTEMPT` there */
export function connectMqtt(name: string, options: IClientOptions, hasStatus = false): MqttClient {
  const client = connect(`mqtts://${publicName}:${proxyPorts.mqtt}`, {
    clientId: name,
    username: name,
    password: passwordOf(name),
    manualConnect: true,
    // The library's own resubscription is not repeated if the connection ends before its SUBACK.
    resubscribe: false,
    ...options,
  })
  const status = { topic: `dev/${name}/status`, qos: 1, retain: true } as const
  let attempt = 0
  let isOpen = false
  const ended = (): void => {
    if (isOpen) record(name, { saw: 'disconnected', lagMs: lagMs() })
    isOpen = false
  }
  client.on('packetsend', (packet) => {
    if (packet.cmd !== 'connect') return
    attempts.set(name, (attempt = (attempts.get(name) ?? 0) + 1))
    if (hasStatus) packet.will = { ...status, payload: `offline ${attempt}` }
  })
  // The event `connect` comes only after the unacknowledged messages have been resent and acknowledged.
  client.on('packetreceive', (packet) => {
    if (packet.cmd !== 'connack' || (packet.returnCode ?? packet.reasonCode) !== 0) return
    isOpen = true
    // The event `close` comes some turns of the event loop later, which take seconds in a reconnect storm. The immediate
    // lets the library handle the last packets first.
    for (const event of ['end', 'error']) client.stream.once(event, () => setImmediate(ended))
    record(name, {
      saw: 'connected',
      isMqtt: true,
      attempt,
      hasWill: hasStatus,
      ...serverOf(client.stream as TLSSocket),
    })
  })
  if (hasStatus)
    client.on('connect', () => client.publish(status.topic, `online ${attempt}`, { qos: 1, retain: true }))
  client.on('close', ended)
  client.on('error', ({ message }) => console.log(`${new Date().toISOString()} ${name}: ${message}`))
  return client.connect()
}

/** A socket that has already closed shows no certificate. */
function serverOf(socket: TLSSocket): { server?: string } {
  const names = socket.getPeerX509Certificate()?.subjectAltName?.split(', ')
  const server = settings.servers.find((name) => names?.includes(`DNS:${name}`))
  return server === undefined ? {} : { server }
}
