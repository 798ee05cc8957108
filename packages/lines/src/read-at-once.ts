/**
 * Reading from a socket without the work of its stream. After each chunk a stream asks in the next tick whether it should read
 * more, though a socket goes on by itself. For a short frame that costs as much as to unpack it
 * (docs/internals/hot-path.md).
 */
import { Socket } from 'node:net'

/**
 * As `socket.on('data', onChunk)`. While the socket is paused, and until what came meanwhile has been read, chunks wait in
 * the stream: order, back-pressure and `end` are what they always are.
 */
export function readAtOnce(socket: Socket, onChunk: (chunk: Buffer) => void): void {
  // TLS may bring a chunk from within a call of ours, which only the stream knows to put off.
  if (!('encrypted' in socket)) socket.push = pushOrEmit
  socket.on('data', onChunk)
}

/** Node gives what it has read to `push`; `null` is the end. */
function pushOrEmit(this: Socket, chunk: Buffer | null): boolean {
  if (chunk === null || this.readableFlowing !== true || this.readableLength > 0)
    return Socket.prototype.push.call(this, chunk)
  this.emit('data', chunk)
  return true
}
