/**
 * Server-side WebSocket pings. Proxies and routers drop connections that are idle for a minute, and browsers cannot
 * ping.
 */
import type { Socket } from 'node:net'
import { frameOf } from './web-socket-frame.js'

const ping = frameOf('ping', new Uint8Array())

/** Pings until the socket closes, except while it has unsent output. */
export function startPinging(socket: Socket, everyMs = 25_000): void {
  const timer = setInterval(() => {
    if (socket.writable && socket.writableLength === 0) socket.write(ping)
  }, everyMs)
  timer.unref()
  socket.once('close', () => {
    clearInterval(timer)
  })
}
