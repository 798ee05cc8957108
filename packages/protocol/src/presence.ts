/**
 * Which users are connected, and how far each has received the log: the bodies of the log entries, and the table
 * derived from them.
 */
import type { Epoch, LogIndex, PublisherId, Timestamp } from './ids.js'
import { maxDurableFilters, maxFilters, maxTopicBytes } from './limits.js'
import type { Lineage } from './lineage.js'
import { count, list, pair, record, text, flag, maybe, type Check } from './shape.js'

/**
 * A log position that stays meaningful after a truncation. It lists the last few terms up to the position, each with
 * its last index. If the log has since diverged, comparing these terms gives the last index before the divergence,
 * which is used instead.
 */
export type LogPosition = Lineage

/** The most terms in a `LogPosition`. More would cover older partitions, which is rarely needed. */
export const maxPositionTerms = 4

/** Published by the server that the users have connected to. It gives each connection a unique number. */
export interface LoginBody {
  /** `recipient`: a user, or one of its devices (see devices.ts). */
  readonly connections: readonly (readonly [connection: number, recipient: string])[]
  /**
   * Set if the server logs these connections a second time, because the log recorded them as ended while they were
   * still open.
   */
  readonly again?: boolean | undefined
}

export interface LogoutBody {
  readonly connection: number
  /** The log position up to which the connection has received its messages. */
  readonly at: LogPosition
  /** The client was redirected to another server. Its user counts as online until it arrives there. */
  readonly moving?: boolean | undefined
  /**
   * The connection's user or device, if its login was in the log. This lets `at` be applied even if a `gone` entry has
   * already removed the server's connections from the presence table.
   */
  readonly recipient?: string | undefined
  /** Why the connection has ended. */
  readonly reason?: string | undefined
}

export interface GoneBody {
  /** The lost server, identified by its publisher id. */
  readonly server: PublisherId
  /**
   * Limits the entry to these connections, which were redirected from that server and never arrived. If absent, all its
   * connections end.
   */
  readonly connections?: LoginBody['connections'] | undefined
  /**
   * Without `connections`: devices to forget because they have been offline for too long, each with the time it left.
   */
  readonly devices?: readonly (readonly [recipient: string, awaySince: Timestamp])[] | undefined
  /**
   * The term of the root that declared `server` lost. If this entry is logged in a different term, the consumers
   * connected to that server keep their jobs.
   */
  readonly term?: string | undefined
}

export interface DeliveredBody {
  /** The reported delivery position applies to the server's client connections up to this connection number. */
  readonly upTo: number
  readonly at: LogPosition
  /** The connections that have not reached `at`, with their own positions. */
  readonly behind: readonly (readonly [connection: number, at: LogPosition])[]
}

/** A device begins, or ends, subscriptions that outlive its connections. */
export interface DurableBody {
  /** The recipient string of a named device (see devices.ts). */
  readonly device: string
  readonly filters: readonly string[]
  /** Matching messages after this position go into the device's backlog. If absent, the filters are removed. */
  readonly after?: LogPosition | undefined
}

/** Moves the cursors of durable subscriptions. */
export interface CursorBody {
  readonly device: string
  readonly cursors: readonly {
    readonly filter: string
    /** The subscription has handled everything up to this position. */
    readonly after: LogPosition
    /**
     * If set, the subscription stays at `after`. Otherwise it advances with the log position that the device confirms
     * for all its subscriptions.
     */
    readonly held?: boolean | undefined
    /** If set, the cursor moves only if it has reached this position. */
    readonly from?: LogPosition | undefined
  }[]
}

/** The most connections in one entry, at about 40 bytes each. */
export const maxConnectionsPerEntry = 1_000
/** The most lagging connections that a `delivered` entry lists individually. */
export const maxBehind = 64

/** Marks the end of a log range during which a user is still connected. No entry has this index. */
export const openEnd = 0

/** One user, or one of its devices. */
export interface PresenceRow {
  /** The log index up to which this user or device has been delivered its messages. */
  readonly cursor: LogIndex
  /** The log ranges during which the recipient was connected and that are not fully delivered, oldest first. */
  readonly windows: readonly (readonly [after: LogIndex, upTo: LogIndex])[]
  /** Each connection's server, its number there, and the index at which delivery began. */
  readonly connections: readonly (readonly [home: PublisherId, number: number, from: LogIndex])[]
  /**
   * Set while the client follows a redirect to another server and has no open connection, so that it still counts as
   * online. It identifies the connection that was redirected, by server and connection number.
   */
  readonly moving?: readonly [home: PublisherId, number: number] | undefined
  /** For a device, the log timestamp at which it went offline. */
  readonly awaySince?: Timestamp | undefined
  /** A device's durable filters, each with the index after which it applies. The indexes never decrease. */
  readonly durable?: readonly DurableFilter[] | undefined
  /**
   * The durable filters whose positions do not advance with the device's `cursor`. The backlog of each starts after its
   * index in `durable`.
   */
  readonly held?: readonly string[] | undefined
}

export type DurableFilter = readonly [filter: string, after: LogIndex]

/** Whether clients see the user as online. That includes a user who is following a redirect. */
export function isOnline({ connections, moving }: PresenceRow): boolean {
  return connections.length > 0 || moving !== undefined
}

/** The delivery progress that a server last reported for its connections. */
export interface HomeRow {
  /**
   * The highest connection number that the report covers. These connections have received the log up to `delivered`,
   * except those in `behind`.
   */
  readonly covers: number
  readonly delivered: LogIndex
  /** The connections that lag behind `delivered`, with their own positions. */
  readonly behind: readonly (readonly [number: number, delivered: LogIndex])[]
}

export interface PresenceTable {
  readonly users: readonly (readonly [recipient: string, row: PresenceRow])[]
  readonly homes: readonly (readonly [home: PublisherId, row: HomeRow])[]
}

export const emptyPresence: PresenceTable = { users: [], homes: [] }

/**
 * The most undelivered log ranges stored per user or device. Beyond that, the oldest ranges are merged, so the messages
 * between them also become part of the backlog.
 */
export const maxWindows = 16
/** The most simultaneous connections of one user that the presence table records. Further ones are still served. */
export const maxConnectionsPerUser = 64

const recipient = text(1_024)
const server = text(320) as Check<PublisherId>
export const logPositionShape: Check<LogPosition> = list(
  pair(text(352) as Check<Epoch>, count),
  maxPositionTerms,
)

const connections = list(pair(count, recipient), maxConnectionsPerEntry)

export const loginBodyShape: Check<LoginBody> = record({ connections, again: maybe(flag) })
export const logoutBodyShape: Check<LogoutBody> = record({
  connection: count,
  at: logPositionShape,
  moving: maybe(flag),
  recipient: maybe(recipient),
  reason: maybe(text(32)),
})
export const goneBodyShape: Check<GoneBody> = record({
  server,
  term: maybe(text(352)),
  connections: maybe(connections),
  devices: maybe(list(pair(recipient, count), maxConnectionsPerEntry)),
})
export const deliveredBodyShape: Check<DeliveredBody> = record({
  upTo: count,
  at: logPositionShape,
  behind: list(pair(count, logPositionShape), maxBehind),
})

export const durableBodyShape: Check<DurableBody> = record({
  device: recipient,
  filters: list(text(maxTopicBytes), maxFilters),
  after: maybe(logPositionShape),
})

export const cursorBodyShape: Check<CursorBody> = record({
  device: recipient,
  cursors: list(
    record({
      filter: text(maxTopicBytes),
      after: logPositionShape,
      held: maybe(flag),
      from: maybe(logPositionShape),
    }),
    maxFilters,
  ),
})

const connection: Check<PresenceRow['connections'][number]> = (value, where) => {
  const [home, number, from] = list<unknown>((each) => each, 3)(value, where)
  return [server(home, where), count(number, where), count(from, where)]
}

export const presenceRowShape: Check<PresenceRow> = record({
  cursor: count,
  windows: list(pair(count, count), maxWindows),
  connections: list(connection, maxConnectionsPerUser),
  moving: maybe(pair(server, count)),
  awaySince: maybe(count),
  durable: maybe(list(pair(text(maxTopicBytes), count), maxDurableFilters)),
  held: maybe(list(text(maxTopicBytes), maxDurableFilters)),
})

export const homeRowShape: Check<HomeRow> = record({
  covers: count,
  delivered: count,
  behind: list(pair(count, count), maxBehind),
})
