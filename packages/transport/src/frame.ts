/**
 * Frames of net-ipc, written and read by ourselves once its handshake is done: a length, and MessagePack of `{ t: 1, d: messages }`.
 * What is bytes already (a `PackedMessage`) is put into the frame as it is, and comes out as a view into it.
 */
import { PackedMessage } from '@jwp/protocol'
import { pack, unpack } from 'msgpackr'
import { checkMessagePack, MalformedFrame, valueEnd } from './message-pack-guard.js'

/** net-ipc's numbers for a message and for the word that no more will come. */
export const packets = { handshake: 0, message: 1, end: 6 }

/** A length takes at most this many bytes; more without an end is no length. */
export const longestTagBytes = 8

/** A map of two: `t`, which is 1, and `d`. */
const opening = Uint8Array.of(0x82, 0xa1, 0x74, packets.message, 0xa1, 0x64)
const listHeadBytes = 5
const bytesHeadBytes = 5
const [bytes8, bytes16, bytes32] = [0xc4, 0xc5, 0xc6]
const [list16, list32] = [0xdc, 0xdd]
/**
 * Parts of messages that are as long as this leave as they are, in buffers of their own. To copy shorter ones costs less than another
 * buffer.
 */
const ownBufferBytes = 8_192

/** @returns what is to be written, one after the other */
export function packFrame(messages: readonly unknown[]): readonly Uint8Array[] {
  let length = opening.length + listHeadBytes
  /** Of what leaves in buffers of its own. */
  let ownBytes = 0
  const packed: (PackedMessage | Uint8Array)[] = []
  for (const message of messages) {
    if (message instanceof PackedMessage) {
      packed.push(message)
      length += bytesHeadBytes + message.byteLength
      if (message.byteLength >= ownBufferBytes)
        for (const part of message.parts) if (part.length >= ownBufferBytes) ownBytes += part.length
    } else {
      const bytes = pack(message)
      packed.push(bytes)
      length += bytes.length
      if (bytes.length >= ownBufferBytes) ownBytes += bytes.length
    }
  }
  let tagBytes = 1
  for (let rest = length >>> 7; rest > 0; rest >>>= 7) tagBytes++
  const bytes = Buffer.allocUnsafe(tagBytes + length - ownBytes)
  let rest = length
  for (let at = tagBytes - 1; at >= 0; at--) {
    bytes[at] = (rest & 0x7f) | (at === tagBytes - 1 ? 0x80 : 0)
    rest >>>= 7
  }
  bytes.set(opening, tagBytes)
  let at = writeHead(bytes, tagBytes + opening.length, list32, messages.length)
  if (ownBytes === 0) {
    for (const message of packed) {
      if (message instanceof PackedMessage)
        at = message.copyTo(bytes, writeHead(bytes, at, bytes32, message.byteLength))
      else {
        bytes.set(message, at)
        at += message.length
      }
    }
    return [bytes]
  }
  const buffers: Uint8Array[] = []
  let from = 0
  for (const message of packed) {
    const isPacked = message instanceof PackedMessage
    if (isPacked) at = writeHead(bytes, at, bytes32, message.byteLength)
    for (const part of isPacked ? message.parts : [message]) {
      if (part.length < ownBufferBytes) {
        bytes.set(part, at)
        at += part.length
      } else {
        if (at > from) buffers.push(bytes.subarray(from, at))
        buffers.push(part)
        from = at
      }
    }
  }
  if (at > from) buffers.push(bytes.subarray(from, at))
  return buffers
}

/** A token of MessagePack with 32 bits of length. @returns where it ends */
function writeHead(bytes: Uint8Array, at: number, token: number, length: number): number {
  bytes[at] = token
  bytes[at + 1] = length >>> 24
  bytes[at + 2] = length >>> 16
  bytes[at + 3] = length >>> 8
  bytes[at + 4] = length
  return at + 5
}

/**
 * The messages in what is between the lengths of two frames. Undefined: it says only that no more will come.
 * @throws MalformedFrame
 */
export function unpackFrame(bytes: Uint8Array): unknown[] | undefined {
  for (let k = 0; k < opening.length; k++) if (bytes[k] !== opening[k]) return unpackOther(bytes)
  let at = opening.length
  let left = listLength(bytes, at)
  if (left === undefined) return unpackOther(bytes)
  at += bytes[at] === list32 ? 5 : bytes[at] === list16 ? 3 : 1
  // Each has at least one byte.
  if (left > bytes.length - at) throw new MalformedFrame('a frame shorter than its declared length')
  const messages: unknown[] = []
  for (; left > 0; left--) {
    const end = valueEnd(bytes, at)
    const head = bytes[at] === bytes32 ? 5 : bytes[at] === bytes8 ? 2 : bytes[at] === bytes16 ? 3 : 0
    messages.push(
      head > 0
        ? new Uint8Array(bytes.buffer, bytes.byteOffset + at + head, end - at - head)
        : unpackValue(bytes.subarray(at, end)),
    )
    at = end
  }
  if (at !== bytes.length) throw new MalformedFrame('a frame with trailing bytes')
  return messages
}

/** As net-ipc writes it: its own packer has other words for the same. */
function unpackOther(bytes: Uint8Array): unknown[] | undefined {
  checkMessagePack(bytes)
  const packet = unpackValue(bytes) as { readonly t?: unknown; readonly d?: unknown } | null
  if (packet?.t === packets.end) return undefined
  if (packet?.t !== packets.message) throw new MalformedFrame('a net-ipc packet that is not a message')
  if (!Array.isArray(packet.d)) throw new MalformedFrame('a frame that is not a list of messages')
  return packet.d as unknown[]
}

/** A value that the guard has passed may still be none to the unpacker: a map with a list for a key, say. */
function unpackValue(bytes: Uint8Array): unknown {
  try {
    return unpack(bytes)
  } catch (error) {
    throw new MalformedFrame(`a frame that cannot be unpacked: ${(error as Error).message}`)
  }
}

function listLength(bytes: Uint8Array, at: number): number | undefined {
  const token = bytes[at] ?? 0
  if (token >= 0x90 && token < 0xa0) return token & 0x0f
  const width = token === list16 ? 2 : token === list32 ? 4 : 0
  if (width === 0 || at + width >= bytes.length) return undefined
  let length = 0
  for (let k = 1; k <= width; k++) length = length * 256 + bytes[at + k]!
  return length
}
