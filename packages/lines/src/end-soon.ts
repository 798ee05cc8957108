import type { Socket } from 'node:net'

/** A peer that is still reading is disconnected anyway after this many times `limitMs`. */
const maxPeriods = 15

/**
 * Ends a socket after its final write, and gives a slow peer time to read. Once the kernel has accepted all output, a
 * peer that does not close its side within `limitMs` is disconnected; the output still reaches it.
 */
export function endSoon(socket: Socket, limitMs: number): void {
  socket.end()
  // Ignore the inactivity timeout while output is unsent. A slow reader can look inactive for longer than `limitMs`,
  // because the kernel accepts more output only after much of its buffer has drained.
  socket.setTimeout(limitMs)
  socket.on('timeout', () => {
    if (socket.writableLength === 0) socket.destroy()
    else socket.setTimeout(limitMs)
  })
  const limit = setTimeout(() => socket.destroy(), maxPeriods * limitMs)
  // This timer must not keep the process alive.
  limit.unref()
  socket.once('close', () => {
    clearTimeout(limit)
  })
}
