/** Queries for `jwp sessions`. */
import { serverNameOf, unixMsOfTimestamp, type ServerId } from '@jwp/protocol'
import type { PersistentSessions } from './persistent-sessions.js'
import type { SessionRow } from './rows.js'

/** A session must match every field that is given. */
export interface SessionSelection {
  readonly username?: string | undefined
  readonly clientId?: string | undefined
  readonly isOffline?: boolean | undefined
}

export interface SessionReport {
  readonly username: string
  readonly clientId: string
  /** The server that the client is connected to, or undefined if it is offline. */
  readonly server: string | undefined
  /** When the session went offline, in Unix milliseconds. */
  readonly offlineSinceMs: number | undefined
  /** How long the session outlives its connection, or 0 for a clean session. */
  readonly expiryMs: number
  readonly subscriptions: number
  /** The heap that the session uses on every server, as quotas count it. */
  readonly bytes: number
  /** The session's subscriptions, listed only if the query names a client id. */
  readonly filters?: readonly { readonly filter: string; readonly qos: number }[]
}

/** The most sessions in one answer. */
const maxReports = 10_000
const maxFilters = 1_000

export function* sessionsMatching(
  { sessions }: Pick<PersistentSessions, 'sessions'>,
  { username, clientId, isOffline }: SessionSelection,
): Generator<readonly [key: string, SessionRow]> {
  for (const [key, row] of sessions) {
    if (username !== undefined && row.username !== username) continue
    if (clientId !== undefined && row.clientId !== clientId) continue
    if (isOffline !== true || row.endedAt !== undefined) yield [key, row]
  }
}

/** The largest sessions first. `more` counts those that are left out. */
export function sessionReports(
  persistent: Pick<PersistentSessions, 'all' | 'sessions' | 'takenBy'>,
  selection: SessionSelection,
): { readonly sessions: SessionReport[]; readonly more: number } {
  const found = Array.from(sessionsMatching(persistent, selection), ([key, row]) => {
    const { stored, live, ids } = persistent.takenBy(key)!.taken
    return { key, row, bytes: stored + live + ids }
  }).sort((a, b) => b.bytes - a.bytes)
  const sessions = found.slice(0, maxReports).map(({ key, row, bytes }): SessionReport => {
    const { username, clientId, home, endedAt, expiryMs } = row
    const filters = persistent.all(key, 's')
    return {
      ...{ username, clientId, expiryMs, bytes },
      server: endedAt === undefined ? serverNameOf(home as string as ServerId) : undefined,
      offlineSinceMs: endedAt === undefined ? undefined : unixMsOfTimestamp(endedAt),
      subscriptions: filters.length,
      ...(selection.clientId !== undefined && {
        filters: filters.slice(0, maxFilters).map(([filter, { qos }]) => ({ filter, qos })),
      }),
    }
  })
  return { sessions, more: found.length - sessions.length }
}
