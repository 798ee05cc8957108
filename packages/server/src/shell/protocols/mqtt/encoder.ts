/** Encodes the server's packets. PUBLISH and its acknowledgements are written directly, since they are the hot path. */
import { mqtt } from '@jwp/server/core'
import { generate, writeToStream, type Packet } from 'mqtt-packet'
import type { Decoder } from './decoder.js'
import { property } from './packet-reader.js'
import { maxAliasBytes, topicAliasMaximum, type AliasedPublish } from './topic-aliases.js'

export type Peer = Pick<Decoder, 'maximumPacketSize' | 'version'> & Partial<Pick<Decoder, 'outgoingAliases'>>

// Its cache has a buffer for every packet id, which takes 7 MB.
writeToStream.cacheNumbers = false

const { reasons } = mqtt
const firstBytes = { puback: 0x40, pubrec: 0x50, pubrel: 0x62, pubcomp: 0x70 }
/** Version 3.1.1 has no answer to a malformed CONNECT. */
const returnCodes = new Map<number, number>([
  [reasons.success, 0],
  [reasons.unsupportedVersion, 1],
  [reasons.badClientId, 2],
  [reasons.unavailable, 3],
  [reasons.quotaExceeded, 3],
  [reasons.badCredentials, 4],
  [reasons.notAuthorized, 5],
  [reasons.banned, 5],
  [reasons.administrativeAction, 5],
])
/** Codes that version 5 allows in only one of CONNACK and DISCONNECT, with their substitutes in the other. */
const inConnack = new Map<number, number>(
  [reasons.takenOver, reasons.administrativeAction].map((code) => [code, reasons.unavailable]),
)
const inDisconnect = new Map<number, number>(
  [reasons.banned, reasons.badCredentials, reasons.unavailable].map((code) => [code, reasons.notAuthorized]),
)

/** @param maxPacketBytes the server's limit, for CONNACK */
export function encodePackets(
  packets: readonly mqtt.ServerPacket[],
  peer: Peer,
  maxPacketBytes: number,
): Buffer {
  const isV5 = peer.version === 5
  let room = 0
  const parts = packets.map((packet) => {
    const part =
      packet.type === 'publish'
        ? (peer.outgoingAliases?.apply(packet) ?? packet)
        : isAcknowledgement(packet)
          ? packet
          : encodeControl(packet, peer, maxPacketBytes)
    room +=
      part instanceof Uint8Array
        ? part.length
        : part.type === 'publish'
          ? mqtt.publishLength(part) + maxAliasBytes
          : 5
    return part
  })
  const bytes = Buffer.allocUnsafe(room)
  let at = 0
  for (const part of parts) {
    if (part instanceof Uint8Array) at += part.copy(bytes, at)
    else if (part.type === 'publish') at = writePublish(bytes, at, part, isV5)
    else {
      // The short form where possible: Paho 1.6.1 unpacks exactly two bytes of PUBREL.
      const reason = isV5 ? (part.reason ?? 0) : 0
      bytes[at++] = firstBytes[part.type]
      bytes[at++] = reason === 0 ? 2 : 3
      at = bytes.writeUInt16BE(part.id, at)
      if (reason !== 0) bytes[at++] = reason
    }
  }
  return bytes.subarray(0, at)
}

const isAcknowledgement = (packet: mqtt.ServerPacket): packet is mqtt.Acknowledgement =>
  packet.type in firstBytes

function writePublish(bytes: Buffer, from: number, packet: AliasedPublish, isV5: boolean): number {
  const { topic, payload, qos, retain, dup, id, properties, expirySeconds, subscriptionIds, alias } = packet
  const topicBytes = Buffer.byteLength(topic)
  const propertyBytes = mqtt.propertiesLength(packet) + (alias === undefined ? 0 : 3)
  const header =
    2 + topicBytes + (qos > 0 ? 2 : 0) + (isV5 ? mqtt.varintLength(propertyBytes) + propertyBytes : 0)
  bytes[from] = 0x30 | (dup ? 8 : 0) | (qos << 1) | (retain ? 1 : 0)
  let at = bytes.writeUInt16BE(topicBytes, writeVarint(bytes, from + 1, header + payload.length))
  at += bytes.write(topic, at)
  if (qos > 0) at = bytes.writeUInt16BE(id, at)
  if (isV5) {
    at = writeVarint(bytes, at, propertyBytes)
    if (expirySeconds !== undefined)
      at = bytes.writeUInt32BE(
        Math.min(expirySeconds, 0xff_ff_ff_ff),
        bytes.writeUInt8(property.messageExpiry, at),
      )
    if (alias !== undefined) at = bytes.writeUInt16BE(alias, bytes.writeUInt8(property.topicAlias, at))
    for (const each of subscriptionIds)
      at = writeVarint(bytes, bytes.writeUInt8(property.subscriptionId, at), each)
    if (properties !== undefined) bytes.set(properties, at)
    at += properties?.length ?? 0
  }
  bytes.set(payload, at)
  return at + payload.length
}

function writeVarint(bytes: Buffer, from: number, value: number): number {
  let [at, rest] = [from, value]
  for (; rest >= 0x80; rest >>= 7) bytes[at++] = 0x80 | (rest & 0x7f)
  bytes[at] = rest
  return at + 1
}

type Control = Exclude<mqtt.ServerPacket, mqtt.Acknowledgement | mqtt.OutgoingPublish>

function encodeControl(
  packet: Control,
  { version, maximumPacketSize }: Peer,
  maxPacketBytes: number,
): Buffer {
  const encode = (given: Control): Buffer => {
    const fields = version === 5 ? inVersion5(given, maxPacketBytes) : inVersion3(given)
    return fields === undefined ? Buffer.alloc(0) : generate(fields, { protocolVersion: version })
  }
  const bytes = encode(packet)
  if (bytes.length <= maximumPacketSize || !('info' in packet)) return bytes
  const { info: _info, ...rest } = packet
  return encode(rest)
}

function inVersion3(packet: Control): Packet | undefined {
  switch (packet.type) {
    case 'connack': {
      const returnCode = returnCodes.get(packet.reason)
      return returnCode === undefined
        ? undefined
        : { cmd: 'connack', returnCode, sessionPresent: packet.sessionPresent ?? false }
    }
    case 'suback':
    case 'unsuback':
      return {
        cmd: packet.type,
        messageId: packet.id,
        granted: packet.reasons.map((reason) => Math.min(reason, 0x80)),
      }
    case 'pingresp':
      return { cmd: 'pingresp' }
    case 'disconnect':
      return undefined
  }
}

function inVersion5(packet: Control, maximumPacketSize: number): Packet {
  if (packet.type === 'pingresp') return { cmd: 'pingresp' }
  if ('reasons' in packet) return { cmd: packet.type, messageId: packet.id, granted: [...packet.reasons] }
  const { reason, info } = packet
  const why = info === undefined ? {} : { reasonString: info }
  if (packet.type === 'disconnect')
    return { cmd: 'disconnect', reasonCode: inDisconnect.get(reason) ?? reason, properties: why }
  const {
    sessionPresent = false,
    assignedClientId,
    sessionExpirySeconds,
    receiveMaximum,
    keepAliveSeconds,
  } = packet
  const limits = {
    maximumPacketSize,
    topicAliasMaximum,
    ...(receiveMaximum !== undefined && { receiveMaximum }),
    ...(keepAliveSeconds !== undefined && { serverKeepAlive: keepAliveSeconds }),
    ...(assignedClientId !== undefined && { assignedClientIdentifier: assignedClientId }),
    ...(sessionExpirySeconds !== undefined && { sessionExpiryInterval: sessionExpirySeconds }),
  }
  return {
    cmd: 'connack',
    reasonCode: inConnack.get(reason) ?? reason,
    sessionPresent,
    properties: reason === 0 ? { ...limits, ...why } : why,
  }
}
