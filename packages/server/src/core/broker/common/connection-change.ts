/** A connection that begins or ends in the log. All servers see the same changes at the same indexes. */
import type { LogIndex, Platform, PublisherId } from '@jwp/protocol'

export interface ConnectionChange {
  readonly index: LogIndex
  readonly username: string
  /** The MQTT client id or the device name. */
  readonly clientId: string | undefined
  /** The key of its MQTT session; undefined: it is a connection of a named user, which presence tracks. */
  readonly session: string | undefined
  readonly server: PublisherId
  /** Why it has ended; undefined: it has begun. */
  readonly reason: string | undefined
  /** The client has a connection after this entry. */
  readonly isOnline: boolean
}

export type ConnectionListener = (change: ConnectionChange) => void

/** Reports, events and session rows have this much of a client id. */
export const maxShownId = 256

/** A longer id ends in its hash, so that two clients never look the same. */
export const shownIdOf = (platform: Pick<Platform, 'sha256Hex'>, id: string): string =>
  id.length <= maxShownId ? id : `${id.slice(0, maxShownId - 17)}~${platform.sha256Hex(id).slice(-16)}`
