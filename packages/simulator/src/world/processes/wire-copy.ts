/**
 * What a peer gets is a copy that went through the wire's form, so that nothing that would not survive it, or that a
 * core changes afterwards, gets across. JSON stands in for MessagePack; what is bytes there is bytes here.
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
  // Few have bytes, and looking at each value costs several times the parsing.
  return text.includes('"bytes":[') ? JSON.parse(text, unlisted) : JSON.parse(text)
}

/** JSON has no bytes. */
const listed = (_name: string, value: unknown): unknown =>
  value instanceof Uint8Array ? { bytes: [...value] } : value

function unlisted(_name: string, value: unknown): unknown {
  const { bytes } = (value ?? {}) as { bytes?: unknown }
  return Array.isArray(bytes) ? Uint8Array.from(bytes as number[]) : value
}
