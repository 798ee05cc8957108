/** MQTT 3.1.1 with a clean session, on one topic. At QoS 1 it acknowledges every delivery. */
import type { Wire } from './raw-connection.js'
import type { Role } from './system.js'
import { reportUnexpected } from './wires.js'

export const packetTypes = { connect: 1, connack: 2, publish: 3, puback: 4, subscribe: 8, suback: 9 }
const { connack, publish, puback, suback } = packetTypes

export const field = (text: string): Buffer =>
  Buffer.concat([Buffer.of(text.length >> 8, text.length & 255), Buffer.from(text)])
const topic = field('act')

/** Encodes the fixed header of a packet smaller than 16 KiB. */
export const head = (first: number, length: number): Buffer =>
  length < 128 ? Buffer.of(first, length) : Buffer.of(first, (length & 127) | 128, length >> 7)

export function packet(first: number, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts)
  return Buffer.concat([head(first, body.length), body])
}

/**
 * @param take called with each packet's first byte and the start and end of its body
 * @returns the offset after the last complete packet
 */
export function walkPackets(
  bytes: Buffer,
  end: number,
  take: (first: number, body: number, next: number) => void,
): number {
  let at = 0
  while (at + 2 <= end) {
    const isLong = bytes[at + 1]! >= 128
    const body = at + (isLong ? 3 : 2)
    const next = body + (isLong ? (bytes[at + 1]! & 127) + (bytes[at + 2]! << 7) : bytes[at + 1]!)
    if (body > end || next > end) break
    take(bytes[at]!, body, next)
    at = next
  }
  return at
}

export function mqttWire(clientId: string, role: Role, qos: 0 | 1): Wire {
  let lastId = 0
  return {
    hello: (connection) =>
      connection.write(packet(0x10, field('MQTT'), Buffer.of(4, 2, 0, 0), field(clientId))),
    feed(connection, bytes, end) {
      const acknowledgements: number[] = []
      const used = walkPackets(bytes, end, (first, body, next) => {
        const type = first >> 4
        if (type === publish) {
          let from = body + topic.length
          if ((first & 6) !== 0) acknowledgements.push(puback << 4, 2, bytes[from++]!, bytes[from++]!)
          connection.take(bytes, from, next - from)
        } else if (type === connack && bytes[body + 1] === 0 && role !== 'publisher')
          connection.write(packet(0x82, Buffer.of(0, 1), topic, Buffer.of(qos)))
        else if ((type === connack && bytes[body + 1] === 0) || type === suback) connection.ready()
        else if (type !== puback) reportUnexpected(`mqtt: ${bytes.toString('hex', body, next)}`)
      })
      if (acknowledgements.length > 0) connection.write(Buffer.from(acknowledgements))
      return used
    },
    frame(connection, payload) {
      lastId = (lastId % 65_535) + 1
      connection.write(head((publish << 4) | (qos << 1), topic.length + 2 * qos + payload.length))
      connection.write(topic)
      if (qos > 0) connection.write(Buffer.of(lastId >> 8, lastId & 255))
      connection.write(payload)
    },
  }
}
