/**
 * Connects to a host with several addresses (RFC 8305, "happy eyeballs"). The next address is tried when one fails or
 * is slow, and the first to open wins. Node's built-in version abandons an attempt when it starts the next, so it
 * cannot reach an address whose latency exceeds that delay.
 */
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net'
import type { LookupAddress } from 'node:dns'

/**
 * The delay before the next address is tried in parallel. A higher value avoids needless connections to distant hosts;
 * a lower one skips a dead address sooner.
 */
export const headStartMs = 250

export interface AddressRace {
  cancel(): void
}

/** If no address opens, `onFailure` gets the single error, or an AggregateError for several. */
export function raceAddresses(
  addresses: readonly LookupAddress[],
  options: Omit<TcpNetConnectOpts, 'host'>,
  onOpen: (socket: Socket) => void,
  onFailure: (error: Error) => void,
): AddressRace {
  const waiting = interleaveFamilies(addresses)
  const running = new Set<Socket>()
  const errors: Error[] = []
  let timer: NodeJS.Timeout | undefined

  const end = (winner?: Socket): void => {
    clearTimeout(timer)
    waiting.length = 0
    running.delete(winner as Socket)
    for (const socket of running) socket.destroy()
    running.clear()
  }
  const next = (): void => {
    clearTimeout(timer)
    const address = waiting.shift()
    if (address === undefined) return
    if (waiting.length > 0) timer = setTimeout(next, headStartMs)
    const socket = connect({ ...options, host: address.address })
    running.add(socket)
    socket.once('connect', () => {
      if (!running.has(socket)) return
      socket.off('error', failed)
      end(socket)
      onOpen(socket)
    })
    const failed = (error: Error): void => {
      if (!running.delete(socket)) return
      errors.push(error)
      if (waiting.length > 0) next()
      else if (running.size === 0) onFailure(errors.length === 1 ? error : new AggregateError(errors))
    }
    socket.on('error', failed)
  }
  next()
  return { cancel: end }
}

/** Interleaves IPv4 and IPv6 addresses, starting with the first one's family, since one family may be unroutable. */
function interleaveFamilies(addresses: readonly LookupAddress[]): LookupAddress[] {
  const first = addresses.filter(({ family }) => family === addresses[0]!.family)
  const others = addresses.filter(({ family }) => family !== addresses[0]!.family)
  const interleaved: LookupAddress[] = []
  for (let k = 0; k < Math.max(first.length, others.length); k++)
    interleaved.push(...first.slice(k, k + 1), ...others.slice(k, k + 1))
  return interleaved
}
