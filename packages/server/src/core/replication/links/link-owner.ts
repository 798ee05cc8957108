/** The component that handles all links of one purpose. */
import type { ForeignMessage, LinkId, ServerMessage } from '@jwp/protocol'
import type { PeerLink } from './link-table.js'

/** `gone`: the connection was refused or broke, so the process is dead or exiting. `unreachable`: a network error. */
export type HowLost = 'gone' | 'unreachable'

export interface LinkOwner {
  /** The peer's host has accepted an outgoing link, whose handshake is still pending. */
  connected?(link: LinkId): void
  /** An outgoing link has opened. */
  opened?(link: LinkId): void
  /** @returns why the message is invalid on this link, which is then closed; undefined if it is valid */
  message(peer: PeerLink, message: ServerMessage): string | undefined
  /** The peer has no protocol version in common with us; `info` is the error text. Default: close the link. */
  foreign?(peer: PeerLink, message: ForeignMessage, info: string): void
  /** The link failed to open or has closed, and is already out of the link table. `why` is human-readable. */
  lost(link: LinkId, how: HowLost, why: string): void
}
