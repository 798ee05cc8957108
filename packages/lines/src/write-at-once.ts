/**
 * Writing to a socket without its stream. For each write a stream makes a request object, a callback for the next tick
 * and some thirty calls, also when the system takes all bytes at once, as it nearly always does. That was a fifth of
 * all calls that a server made for a message (docs/internals/hot-path.md).
 */
import { writeSync } from 'node:fs'
import type { Socket } from 'node:net'

/** What Node has, and does not promise. Where it is missing (Windows has no descriptors), the stream writes. */
interface SocketInside {
  readonly encrypted?: boolean
  readonly _handle?: { readonly fd?: number } | null
}

/** Why a connection broke, the system tells only the first who asks. The next one gets EPIPE. */
const toldOnce = new Set(['ECONNRESET', 'ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH'])

/**
 * As `socket.write`, and in order with it. What the system does not take at once waits in the stream, so that
 * `writableLength`, `drain` and `error` mean what they always do. What it takes is missing from `bytesWritten`, and is
 * no activity for `setTimeout`.
 */
export function writeAtOnce(socket: Socket, bytes: Uint8Array): void {
  // Asked each time: the number of a descriptor that was closed is soon that of another connection.
  const { encrypted, _handle: handle } = socket as SocketInside
  const descriptor = encrypted === true ? -1 : (handle?.fd ?? -1)
  let written = 0
  if (descriptor >= 0 && socket.writableLength === 0 && socket.writable && !socket.connecting) {
    try {
      written = writeSync(descriptor, bytes, 0, bytes.length)
    } catch (error) {
      const failure = error as NodeJS.ErrnoException
      if (toldOnce.has(failure.code ?? '')) return void socket.destroy(failure)
      // It is full, or closed. The stream finds the same, and waits, or tells its listeners.
    }
  }
  if (written === 0) socket.write(bytes)
  else if (written < bytes.length) socket.write(bytes.subarray(written))
}
