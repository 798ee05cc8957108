/** Names of release cc1a9ffd, kept for programs that were written against it. */
import type { Socket } from 'node:net'

/** @deprecated Use `socket.on('data', onChunk)`. */
export function readAtOnce(socket: Socket, onChunk: (chunk: Buffer) => void): void {
  socket.on('data', onChunk)
}

/** @deprecated Use `socket.write(bytes)`. */
export function writeAtOnce(socket: Socket, bytes: Uint8Array): void {
  socket.write(bytes)
}
