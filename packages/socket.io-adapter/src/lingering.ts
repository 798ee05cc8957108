/**
 * Keeps delivering other nodes' events to a socket that `io.close()` has disconnected, until this node's pending events
 * have reached it. Those events advance the client's recovery offset, so a later recovery would skip any event that was
 * logged before them and not delivered.
 */
import type { Socket } from 'socket.io'
import { encodePacket } from './internals.js'
import type { Link } from './link.js'
import { isRecoverable, withOffset, type Entry } from './messages.js'
import type { Rooms } from './rooms.js'

export function linger(link: Link, topic: string, socket: Socket, rooms: Rooms): void {
  const { node, observers, order, writer } = link
  if (order.last === undefined || socket.conn.readyState !== 'open') return
  const observe = (entry: Entry): void => {
    const { raw, message } = entry
    if (raw.topic !== topic || message === undefined || !('to' in message)) return
    if (
      (message.node === node && message.seq !== undefined) ||
      !rooms.matches(message.to) ||
      rooms.hasSeen(raw)
    )
      return
    if (message.kind === 'emit' && isRecoverable(message))
      writer.write(
        socket,
        encodePacket(socket.nsp, { ...message.packet, data: withOffset(message.packet, entry) }),
      )
    // A command such as a room change cannot be applied here, because the session is already saved. Stop writing to the
    // socket, so that its recovery replays this command and the events after it.
    else if (!('packet' in message) && message.kind !== 'fetch') writer.mute(socket)
  }
  observers.add(observe)
  order.follow(order.last.seq, 0, () => observers.delete(observe))
}
