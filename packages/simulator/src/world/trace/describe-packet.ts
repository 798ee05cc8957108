/** Describes an MQTT packet, for transcripts. Pings yield `undefined`. */
import type { Platform } from '@jwp/protocol'
import type { mqtt } from '@jwp/server/core'

export function describePacket(
  packet: mqtt.ClientPacket | mqtt.ServerPacket,
  platform: Platform,
): string | undefined {
  const name = packet.type.toUpperCase()
  if (packet.type === 'pingreq' || packet.type === 'pingresp') return undefined
  if (packet.type === 'publish')
    return `${name} ${packet.id} "${platform.decodeUtf8(packet.payload)}" at QoS ${packet.qos}`
  if ('id' in packet) return `${name} ${packet.id}`
  if ('info' in packet) return `${name}: ${packet.info}`
  return packet.type === 'connack' && packet.sessionPresent === true ? `${name}, session present` : name
}
