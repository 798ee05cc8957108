/** A message as the other end of a link receives it: a packed one as a single buffer, any other unchanged. */
import { PackedMessage, toWire, type ServerMessage } from '@jwp/protocol'

export function received(message: ServerMessage, spoken?: number): unknown {
  const wire = toWire(message, spoken)
  return wire instanceof PackedMessage ? wire.toBytes() : wire
}
