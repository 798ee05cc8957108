/** Peeks at a connection's first bytes to detect its protocol. */
import type { Socket } from 'node:net'
import { hasSeenEnd } from '@jwp/lines'
import type { Dialect } from './first-bytes.js'

/**
 * Calls back once, as soon as the first bytes identify the protocol. A connection that ends before then counts as
 * `lines` if it sent anything, and is destroyed otherwise.
 */
export function awaitFirstBytes<Detected extends string>(
  socket: Socket,
  detect: (first: Buffer) => Detected | Dialect | undefined,
  onDetected: (detected: Detected | Dialect, first: Buffer) => void,
): void {
  // Buffer the bytes here until they are conclusive. Unshifting them earlier would retrigger this listener endlessly.
  let first: Buffer = Buffer.alloc(0)
  const onReadable = (): void => {
    const chunk = socket.read() as Buffer | null
    if (chunk !== null) first = first.length === 0 ? chunk : Buffer.concat([first, chunk])
    const detected = detect(first) ?? (hasSeenEnd(socket) && first.length > 0 ? 'lines' : undefined)
    if (detected === undefined) {
      if (hasSeenEnd(socket)) socket.destroy()
      return
    }
    socket.off('readable', onReadable)
    socket.unshift(first)
    onDetected(detected, first)
  }
  socket.on('readable', onReadable)
}
