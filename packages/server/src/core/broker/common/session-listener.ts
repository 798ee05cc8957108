/** Components that are notified, in a fixed order, when a client disconnects. */
import type { ClientState } from './client-state.js'

/** How a client leaves this server. */
export interface Departure {
  /** The connection was reset: the last writes may be unread. */
  readonly isReset?: boolean
  /** It was sent to another server, or is there already. */
  readonly isMoving?: boolean
  /** An operator has banned, kicked or deleted its user. */
  readonly isDismissed?: boolean
  /** The server is closing the connection. `client-closed` reports later whether it closed cleanly. */
  readonly isEnding?: boolean
}

export interface SessionListener {
  clientLeft(client: ClientState, departure: Departure): void
}
