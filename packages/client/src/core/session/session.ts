/** Builds the LOGIN command that starts or resumes a session. */
import { clientProtocolVersions, type ClientCommand, type Feature, type Lineage } from '@jwp/protocol'
import type { ClientOptions } from '../common/options.js'
import type { Session } from '../common/saved-session.js'

export interface Progress {
  /** The part of the log that the client has received. */
  readonly lineage: Lineage
  /** The highest acknowledged message id. */
  readonly settledUpTo: number
  /** The filters to subscribe to. */
  readonly filters: readonly string[]
  /** Durable filters that earlier client processes have handled beyond this client's log position. */
  readonly cursorsAhead: readonly (readonly [filter: string, index: number])[]
  /** A login ticket, which saves the server from hashing the password. */
  readonly ticket: string | undefined
  /** The maximum age of an authentication provider's cached answer that this login may use. */
  readonly maxAgeMs: number | undefined
}

export function requestedFeatures({ discovers, presence, cursors, device }: ClientOptions): Feature[] {
  return [
    'ack',
    'resume',
    'servers',
    'topics',
    'places',
    'refusals',
    'tickets',
    'renewal',
    'history',
    'raw',
    'groups',
    'logout',
    'rooms',
    'properties',
    'retained',
    'progress',
    ...(discovers === false ? (['pinned'] as const) : []),
    ...(presence ? (['presence'] as const) : []),
    ...(cursors === true && device !== undefined ? (['cursors'] as const) : []),
  ]
}

/** Without a `session`, the server starts a new one. */
export function loginCommand(
  options: ClientOptions,
  session: Session | undefined,
  { lineage, settledUpTo, filters, cursorsAhead, ticket, maxAgeMs }: Progress,
): ClientCommand {
  const { username, secret, ackLevel, broadcasts, device, window, holder } = options
  return {
    command: 'LOGIN',
    ...(username === '' ? {} : { username }),
    ...(secret === undefined ? {} : { secret }),
    ...(ticket === undefined ? {} : { ticket }),
    ...(maxAgeMs === undefined ? {} : { maxAgeMs }),
    features: requestedFeatures(options),
    versions: clientProtocolVersions,
    ackLevel,
    holder,
    ...(filters.length === 0 ? {} : { subscribe: filters }),
    ...(cursorsAhead.length === 0 ? {} : { cursors: cursorsAhead }),
    ...(broadcasts ? {} : { broadcasts }),
    ...(device === undefined ? {} : { device }),
    ...(window === undefined ? {} : { window }),
    ...(session === undefined
      ? {}
      : {
          resume: { session: session.token, publisher: session.publisher, lineage },
          placedUpTo: settledUpTo,
        }),
  }
}
