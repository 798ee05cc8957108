/** Components that are notified, in a fixed order, when a client disconnects. */
import type { Refusal, RefusalCode } from '@jwp/protocol'
import type { DisconnectReason } from '@jwp/protocol/internal'
import type { ClientState } from './client-state.js'

/** Why a connection ends, for operators and connection events. */
export interface Cause {
  /** Absent if the socket simply closed. */
  readonly reason?: DisconnectReason | undefined
  /** Details beyond the standard description of `reason`. */
  readonly info?: string | undefined
}

/** How a client leaves this server. */
export interface Departure extends Cause {
  /** The connection was reset: the last writes may be unread. */
  readonly isReset?: boolean
  /** The client was redirected to another server, or has already connected there. */
  readonly isMoving?: boolean
  /** An operator has banned, kicked or deleted the client's user. */
  readonly isDismissed?: boolean
  /** The server is closing the connection. `client-closed` reports later whether it closed cleanly. */
  readonly isEnding?: boolean
}

export interface SessionListener {
  clientLeft(client: ClientState, departure: Departure): void
}

const reasonsByCode: Partial<Record<RefusalCode, DisconnectReason>> = {
  banned: 'banned',
  kicked: 'kicked',
  'account-deleted': 'account-deleted',
  'session-taken-over': 'taken-over',
  'group-deleted': 'session-deleted',
  'messages-missed': 'messages-missed',
  'no-room': 'quota-exceeded',
  unavailable: 'server-unavailable',
  'outcome-unknown': 'server-unavailable',
  malformed: 'protocol-error',
  'unknown-command': 'protocol-error',
  'unsupported-version': 'protocol-error',
  'not-logged-in': 'protocol-error',
}

/** The disconnect cause for a refusal that closes the connection. */
export const causeOf = ({ code, info }: Refusal): Cause => ({
  reason: reasonsByCode[code] ?? 'login-ended',
  info,
})

export const reasonOf = ({ reason }: Cause): DisconnectReason => reason ?? 'connection-closed'
