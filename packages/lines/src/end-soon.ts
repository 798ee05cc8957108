import type { Socket } from 'node:net'

/** The hard limit for a peer that has not read all output, as a multiple of `limitMs`. */
const maxPeriods = 15

/**
 * Ends a socket after its final write, and gives a slow peer time to read. Once the kernel has accepted all output, a
 * peer that does not close its side within `limitMs` is disconnected; the output still reaches it.
 */
export function endSoon(socket: Socket, limitMs: number): void {
  socket.end()
  // Inactivity proves nothing while output is unsent: the kernel accepts more only after much of its buffer has
  // drained, which can take longer than one period on a slow link or with a starved reader.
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
