/** The numbered session that our messages belong to, and how we ask for it. */
import { clientProtocolVersions, type ClientCommand, type Lineage } from '@jwp/protocol'
import type { ClientOptions } from './options.js'
import type { Session } from './saved-session.js'

export interface Progress {
  /** What we have seen of the log. */
  readonly lineage: Lineage
  /** Our messages up to this one are acknowledged. */
  readonly settledUpTo: number
  /** The topics that we take. */
  readonly filters: readonly string[]
  /** Durable filters that earlier runs have handled beyond the lineage. */
  readonly cursorsAhead: readonly (readonly [filter: string, index: number])[]
  /** Spares the server the hash of our secret. */
  readonly ticket: string | undefined
  /** The oldest cached answer of a provider that may serve this login. */
  readonly maxAgeMs: number | undefined
}

/** `session` undefined: the server begins a new one. */
export function loginCommand(
  { username, secret, ackLevel, presence, broadcasts, device, window, holder, cursors }: ClientOptions,
  session: Session | undefined,
  { lineage, settledUpTo, filters, cursorsAhead, ticket, maxAgeMs }: Progress,
): ClientCommand {
  return {
    command: 'LOGIN',
    ...(username === '' ? {} : { username }),
    ...(secret === undefined ? {} : { secret }),
    ...(ticket === undefined ? {} : { ticket }),
    ...(maxAgeMs === undefined ? {} : { maxAgeMs }),
    features: [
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
      ...(presence ? (['presence'] as const) : []),
      ...(cursors === true && device !== undefined ? (['cursors'] as const) : []),
    ],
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
