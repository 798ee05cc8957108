/**
 * Server-side WebSocket pings. Proxies and routers drop connections that are idle for a minute, and browsers cannot
 * ping.
 */
import type { Socket } from 'node:net'
import { frameOf } from './web-socket-frame.js'

const ping = frameOf('ping', new Uint8Array())

/** Pings until the socket closes, except after other output, so that two intervals are the longest silence. */
export function startPinging(socket: Socket, everyMs = 25_000): void {
  let writtenBytes = socket.bytesWritten
  const timer = setInterval(() => {
    if (socket.writable && socket.writableLength === 0 && socket.bytesWritten === writtenBytes)
      socket.write(ping)
    writtenBytes = socket.bytesWritten
  }, everyMs)
  timer.unref()
  socket.once('close', () => {
    clearInterval(timer)
  })
}
