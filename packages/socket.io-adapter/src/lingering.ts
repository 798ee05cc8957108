/**
 * A socket that `io.close()` has disconnected still gets the events that were emitted before. Their offsets tell a later
 * replay that the client has everything up to there, so it must get the events of other nodes until then too.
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
    // The session is saved already, so only the replay can apply a change to it. It then brings the last events too.
    else if (!('packet' in message) && message.kind !== 'fetch') writer.mute(socket)
  }
  observers.add(observe)
  order.follow(order.last.seq, 0, () => observers.delete(observe))
}
