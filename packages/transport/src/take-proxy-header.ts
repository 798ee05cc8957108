/** Takes what a proxy says off the beginning of a connection, so that the rest is as the proxy has got it. */
import type { Socket } from 'node:net'
import { hasSeenEnd, hostOf, setOrigin } from '@jwp/lines'
import { isLoopbackHost } from '@jwp/protocol'
import { readProxyHeader } from './proxy-header.js'

/** A proxy says it at once, in one piece. After so long it will not come any more, in milliseconds. */
export const headerWithinMs = 5_000

export interface ProxyHeaderHandlers {
  /** From now on the connection is that of whom the proxy has named, and begins behind the header. */
  onTaken(): void
  /** There is none: the connection is as it was. */
  onAbsent(): void
  /** It cannot be read, or does not end: the connection is closed. `info` says why. */
  onBroken(info: string): void
}

export function takeProxyHeader(socket: Socket, withinMs: number, handlers: ProxyHeaderHandlers): void {
  // Kept here until it is whole: put back too early, it would only wake this listener again and again.
  let first: Buffer = Buffer.alloc(0)
  const look = (): void => {
    const chunk = socket.read() as Buffer | null
    if (chunk !== null) first = first.length === 0 ? chunk : Buffer.concat([first, chunk])
    const header = readProxyHeader(first)
    switch (header.is) {
      case 'unfinished':
        // A connection that says nothing is mostly a proxy that looks whether we are here.
        if (hasSeenEnd(socket)) socket.destroy()
        return
      case 'absent':
        return goOn(first, () => handlers.onAbsent())
      case 'broken':
        return giveUp(header.info)
      case 'whole':
        setOrigin(socket, placeOf(header.from, hostOf(socket)))
        return goOn(first.subarray(header.bytes), () => handlers.onTaken())
    }
  }
  const goOn = (rest: Buffer, then: () => void): void => {
    clearTimeout(timer)
    socket.off('readable', look)
    if (rest.length > 0) socket.unshift(rest)
    else if (hasSeenEnd(socket)) return void socket.destroy()
    // Node sees in the next tick that nobody listens any more. Whoever listens before that is not told what is here.
    process.nextTick(() => {
      if (!socket.destroyed) then()
    })
  }
  const giveUp = (info: string): void => {
    handlers.onBroken(info)
    socket.destroy()
  }
  const timer = setTimeout(() => {
    giveUp(first.length === 0 ? 'no data received' : 'it is incomplete')
  }, withinMs)
  socket.once('close', () => {
    clearTimeout(timer)
  })
  // Until the socket has an owner, its errors are ignored.
  socket.on('error', () => undefined)
  socket.on('readable', look)
}

/** A loopback address that a proxy names is one of the proxy's machine. */
const placeOf = (from: string | undefined, proxy: string): string =>
  from === undefined || isLoopbackHost(from) ? proxy : from
