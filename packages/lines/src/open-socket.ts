/** Opens a socket to another process, plain or with TLS. */
import { lookup as dnsLookup, type LookupAddress } from 'node:dns'
import { isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { DialTarget } from './dial-failure.js'
import { raceAddresses } from './race-addresses.js'
import { tlsOptionsOf } from './tls.js'

export interface SocketOutcome {
  /** The TCP connection is established. */
  onConnected?(): void
  /** The socket is ready for use. With TLS, the peer's certificate has been verified. */
  onOpen(socket: Socket): void
  /** The attempt has failed. `error` is undefined if the peer closed the connection. */
  onFailure(error: Error | undefined): void
}

/** Neither outcome is called after `cancel`, nor before this function has returned. */
export function openSocket(target: DialTarget, outcome: SocketOutcome): { cancel(): void } {
  const { port, from, tls, protocol } = target
  const host = target.host.replace(/^\[(.*)\]$/, '$1')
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
  lookupQuickly(host, from === undefined ? 0 : isIP(from), (error, addresses) => {
    if (isOver) return
    if (error !== null || addresses.length === 0) {
      fail(error ?? Object.assign(new Error(`no usable address for ${host}`), { code: 'EADDRNOTAVAIL' }))
      return
    }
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
  })
  return {
    cancel: () => {
      if (isOver) return
      isOver = true
      cancel()
    },
  }
}

/**
 * `localhost` is resolved directly: a real look-up shares its thread pool with password hashing, and failover must not
 * wait for that.
 *
 * @param family 4, 6, or 0 for both
 */
function lookupQuickly(
  host: string,
  family: number,
  found: (error: Error | null, addresses: readonly LookupAddress[]) => void,
): void {
  const ofFamily = (addresses: LookupAddress[]): LookupAddress[] =>
    family === 0 ? addresses : addresses.filter((each) => each.family === family)
  if (isIP(host) !== 0) found(null, [{ address: host, family: isIP(host) }])
  else if (host === 'localhost') found(null, ofFamily(localAddresses))
  else dnsLookup(host, { all: true, family }, found)
}

const localAddresses: LookupAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
]
