/**
 * Rewrites loopback addresses from a remote peer, where `localhost` means the peer's machine. Applied once to each
 * incoming message, before any component reads it.
 */
import type { Address, Ancestor, ClockAddresses, ServerMessage } from '@jwp/protocol'
import { isLoopbackHost } from '@jwp/protocol'

/** @param peerHost the peer's host as seen from here; undefined if unknown */
export function asSeenFrom(peerHost: string | undefined, message: ServerMessage): ServerMessage {
  const isTraffic = message.type === 'LOG' || message.type === 'UP' || message.type === 'ACK'
  return isTraffic || peerHost === undefined || isLoopbackHost(peerHost)
    ? message
    : rewritten(peerHost, message)
}

function rewritten(peerHost: string, message: ServerMessage): ServerMessage {
  const seen = <Target extends { readonly host: string }>(target: Target): Target =>
    isLoopbackHost(target.host) ? { ...target, host: peerHost } : target
  const seenServer = <Server extends Ancestor>(server: Server): Server => ({
    ...server,
    address: seen(server.address),
  })
  const seenAll = (addresses: readonly Address[]): Address[] => addresses.map(seen)
  const seenClocks = ({ standbys, ...clock }: ClockAddresses): ClockAddresses => ({
    ...seen(clock),
    ...(standbys === undefined ? {} : { standbys: standbys.map(seen) }),
  })
  switch (message.type) {
    case 'AUTHENTICATE':
    case 'CHECK':
      return isLoopbackHost(message.hostname) ? { ...message, hostname: peerHost } : message
    case 'AUTHENTICATION_SUCCESS':
      return {
        ...message,
        path: message.path.map(seenServer),
        succession: message.succession.map(seenServer),
        contacts: seenAll(message.contacts),
        clock: seenClocks(message.clock),
      }
    case 'PATH':
      return {
        ...message,
        path: message.path.map(seenServer),
        succession: message.succession.map(seenServer),
        clock: seenClocks(message.clock),
      }
    case 'REFUSE':
      return message.redirect === undefined ? message : { ...message, redirect: seen(message.redirect) }
    case 'REPORT':
      return {
        ...message,
        members: seenAll(message.members),
        ...(message.strangers === undefined ? {} : { strangers: seenAll(message.strangers) }),
      }
    case 'SOME':
      return { ...message, members: seenAll(message.members) }
    case 'LOADS':
      return {
        ...message,
        least: message.least.map((load) => ({ ...load, address: seen(load.address) })),
      }
    case 'LEAVE':
      return message.to === undefined ? message : { ...message, to: seen(message.to) }
    case 'PROBE':
      return { ...message, address: seen(message.address) }
    case 'PROBE_RESULT':
      return message.root === undefined ? message : { ...message, root: seenServer(message.root) }
    default:
      return message
  }
}
