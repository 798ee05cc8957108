/** The events of one namespace, from the program's call or the log to this node's sockets. */
import type { Namespace, Socket } from 'socket.io'
import type { BroadcastFlags } from 'socket.io-adapter'
import { acksOf, encodePacket, nextAckId, notifyOutgoing } from './internals.js'
import type { Link } from './link.js'
import { isRecoverable, withOffset, type Command, type Entry, type Packet } from './messages.js'

export type Emit = Extract<Command, { packet: Packet }>

export class Broadcasts {
  /**
   * @param hasOffsets whether events carry a recovery offset. It is known only once the event is logged, and
   * `onAnyOutgoing` listeners must see it, so they are then called at delivery instead of at the emit
   */
  constructor(
    private readonly nsp: Namespace,
    private readonly link: Link,
    private readonly hasOffsets: boolean,
  ) {}

  /** Sends an event that bypasses the log. */
  local(sockets: Socket[], packet: Packet, flags: BroadcastFlags | undefined): void {
    const { writer } = this.link
    const encoded = encodePacket(this.nsp, packet, flags)
    for (const socket of sockets) {
      if (!this.hasOffsets) notifyOutgoing(socket, packet)
      writer.inOrder(socket, encoded, () => {
        if (this.hasOffsets) this.#notifyLate(socket, packet)
        writer.write(socket, encoded)
      })
    }
  }

  /**
   * Sends an event of this node when it comes back from the log.
   * @param publish is given the sequence number that identifies the event in the log
   */
  own(
    topic: string,
    sockets: Socket[],
    command: Emit,
    id: number | undefined,
    publish: (seq?: number) => void,
  ): void {
    const { order, outbox, writer, isOpen } = this.link
    if (!isOpen || outbox.isFull) return publish()
    const seq = order.add(topic, command, sockets, (receivers, entry) =>
      this.#write(receivers, entry, id, this.hasOffsets),
    )
    for (const socket of sockets) writer.await(socket, seq)
    publish(seq)
    if (!this.hasOffsets) for (const socket of sockets) notifyOutgoing(socket, command.packet)
  }

  /** Sends an event of another node. */
  foreign(sockets: Socket[], entry: Entry, id?: number): void {
    this.#write(sockets, entry, id, true)
  }

  /** @returns the packet id under which the clients answer */
  expectAcks(sockets: Socket[], timeoutMs: number, ack: (value: unknown) => void): number {
    const id = nextAckId(this.nsp)
    let awaited = sockets.length
    if (awaited === 0) return id
    // Sockets would keep the callback for as long as their client does not answer.
    const timer = setTimeout(() => sockets.forEach((socket) => acksOf(socket).delete(id)), timeoutMs).unref()
    const onAck = (value: unknown): void => {
      if (--awaited === 0) clearTimeout(timer)
      ack(value)
    }
    for (const socket of sockets) acksOf(socket).set(id, onAck)
    return id
  }

  #write(sockets: Socket[], entry: Entry, id: number | undefined, notifies: boolean): void {
    if (sockets.length === 0) return
    const { packet: logged, to } = entry.message as Emit
    const packet = id === undefined ? { ...logged } : { ...logged, id }
    if (this.hasOffsets && isRecoverable({ packet, to })) packet.data = withOffset(packet, entry)
    const encoded = encodePacket(this.nsp, packet, to.flags)
    for (const socket of sockets) {
      if (notifies) this.#notifyLate(socket, packet)
      this.link.writer.write(socket, encoded)
    }
  }

  /**
   * Calls the `onAnyOutgoing` listeners at delivery. Their exceptions are only reported, since `emit` may have returned
   * already and the other sockets must still get the event.
   */
  #notifyLate(socket: Socket, packet: Packet): void {
    try {
      notifyOutgoing(socket, packet)
    } catch (error) {
      this.link.report('an onAnyOutgoing listener has failed', error)
    }
  }
}
