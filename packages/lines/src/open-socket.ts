/** Opens a socket to another process, plain or with TLS. */
import { isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { isLoopbackHost } from '@jwp/protocol'
import type { DialTarget } from './dial-failure.js'
import { hostNames, type Resolution } from './host-names.js'
import { raceAddresses } from './race-addresses.js'
import { tlsOptionsOf } from './tls.js'

export interface SocketOutcome {
  /** The host's addresses are known. For an address or `localhost`, this is called before `openSocket` returns. */
  onResolved?(): void
  /** The TCP connection is established. */
  onConnected?(): void
  /** The socket is ready for use. With TLS, the peer's certificate has been verified. */
  onOpen(socket: Socket): void
  /** The attempt has failed. `error` is undefined if the peer closed the connection. */
  onFailure(error: Error | undefined): void
}

/** A peer on loopback would take a connection from one of the machine's network addresses for a remote one. */
function sourceFor(host: string, from: string | undefined): string | undefined {
  return from !== undefined && isLoopbackHost(host) && !isLoopbackHost(from) ? undefined : from
}

/** Neither outcome is called after `cancel`, nor before this function has returned. */
export function openSocket(target: DialTarget, outcome: SocketOutcome): { cancel(): void } {
  const { port, tls, protocol } = target
  const host = target.host.replace(/^\[(.*)\]$/, '$1')
  const from = sourceFor(host, target.from)
  const local = from === undefined ? {} : { localAddress: from }
  let isOver = false
  let cancel = (): void => undefined

  const fail = (error: Error | undefined): void => {
    if (isOver) return
    isOver = true
    cancel()
    outcome.onFailure(error)
  }
  const open = (socket: Socket): void => {
    if (isOver) return
    isOver = true
    outcome.onOpen(socket)
  }
  const secure = (socket: Socket): void => {
    const secured = connectTls({
      socket,
      host,
      ...tlsOptionsOf(tls!),
      ...(protocol !== undefined && { ALPNProtocols: [protocol] }),
      // SNI does not allow IP addresses, and Node warns about them.
      servername: isIP(host) === 0 ? host : '',
    })
    cancel = () => secured.destroy()
    secured.on('error', fail)
    const ended = (): void => {
      fail(undefined)
    }
    secured.once('end', ended)
    secured.once('secureConnect', () => {
      secured.off('error', fail)
      secured.off('end', ended)
      open(secured)
    })
  }
  const connect = (resolution: Resolution): void => {
    if (isOver) return
    if (resolution instanceof Error) return fail(resolution)
    outcome.onResolved?.()
    const addresses = resolution.filter(
      ({ family }) => from === undefined || isIP(host) !== 0 || family === isIP(from),
    )
    if (addresses.length === 0)
      return process.nextTick(
        fail,
        Object.assign(new Error(`no usable address for ${host}`), { code: 'EADDRNOTAVAIL' }),
      )
    const race = raceAddresses(
      addresses,
      { port, noDelay: true, ...local },
      (socket) => {
        outcome.onConnected?.()
        // `onConnected` may have cancelled the attempt.
        if (isOver) socket.destroy()
        else if (tls === undefined) open(socket)
        else secure(socket)
      },
      fail,
    )
    cancel = () => {
      race.cancel()
    }
  }
  hostNames.resolve(host, connect, target.lookupWaitMs)
  return {
    cancel: () => {
      if (isOver) return
      isOver = true
      cancel()
    },
  }
}
