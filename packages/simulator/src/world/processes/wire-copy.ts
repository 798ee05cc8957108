/**
 * Copies messages through their wire format, so that a peer sees neither unserialisable values nor later mutations.
 * JSON stands in for MessagePack, and byte arrays are preserved.
 */
import { fromWire, PackedMessage, toWire, type ServerMessage } from '@jwp/protocol'
import { unpackMessage } from '@jwp/protocol/internal'

export function copyMessages(messages: readonly ServerMessage[]): ServerMessage[] {
  return messages.map((message) => {
    const wire = toWire(message)
    return wire instanceof PackedMessage
      ? unpackMessage(wire.toBytes(), true)
      : (fromWire(copyOf(wire)) as ServerMessage)
  })
}

function copyOf(message: unknown): unknown {
  const text = JSON.stringify(message, listed)
  // Few messages contain byte arrays, and a reviver costs several times as much as the parsing.
  return text.includes('"bytes":[') ? JSON.parse(text, unlisted) : JSON.parse(text)
}

/** Encodes byte arrays, which JSON lacks, as lists of numbers. */
const listed = (_name: string, value: unknown): unknown =>
  value instanceof Uint8Array ? { bytes: [...value] } : value

function unlisted(_name: string, value: unknown): unknown {
  const { bytes } = (value ?? {}) as { bytes?: unknown }
  return Array.isArray(bytes) ? Uint8Array.from(bytes as number[]) : value
}
