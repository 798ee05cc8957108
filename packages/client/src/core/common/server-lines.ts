/**
 * Parses and validates the commands that a server sends. Servers are trusted, but the dialled port may belong to
 * another program.
 */
import {
  epochNumber,
  notPublishedReasons,
  refusalCodes,
  versionRangeFrom,
  type VersionRange,
  type Endpoint,
  type Epoch,
  type Lineage,
  type LinePosition,
  type LogIndex,
  type PastMark,
  type MessagePlace,
  type NotPublishedReason,
  type PublisherId,
  type RefusalCode,
  type SessionToken,
  type Timestamp,
} from '@jwp/protocol'
import { deadLetterIn } from '@jwp/protocol/internal'
import type { Broadcast } from './effects.js'

export type Fields = Readonly<Record<string, unknown>>

/** The command's name and fields, or undefined if the value is not a command. */
export function commandOf(value: unknown): { name: string; fields: Fields } | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  const fields = value as Fields
  return typeof fields['command'] === 'string' ? { name: fields['command'], fields } : undefined
}

export interface Welcome {
  /** The user that the token identifies; undefined if the client supplied the username. */
  readonly username: string | undefined
  readonly session: SessionToken
  readonly publisher: PublisherId
  readonly expect: number
  readonly at: LogIndex
  readonly lineage: Lineage
  readonly servers: readonly Endpoint[]
  /** The online users, if the server has listed them. */
  readonly online: OnlineList | undefined
  /** The protocol version that the server uses on this connection. */
  readonly version: VersionRange
  /** The server's heartbeat timeout for this client. */
  readonly silenceLimitMs: number
  /** The number of backlog messages that expired before this login. */
  readonly missed: number
  /** The log index after which the expired messages start, or 0 if unknown. */
  readonly missedAfter: LogIndex
  /** Log positions of this client's messages that were logged but not yet acknowledged. */
  readonly places: readonly MessagePlace[]
  /** The device's durable filters, including those created by other processes. */
  readonly durable: readonly string[]
  /** The durable filters that have their own position; undefined without the feature `cursors`. */
  readonly cursors: ReadonlyMap<string, LogIndex> | undefined
}

export interface OnlineList {
  readonly names: readonly string[]
  /** Whether the list is truncated. */
  readonly isCut: boolean
  /** The ACLs deny presence. */
  readonly isDenied?: boolean
}

/** The features that LOGIN_SUCCESS grants. */
export const featuresOf = ({ features }: Fields): readonly unknown[] =>
  Array.isArray(features) ? features : []

/** Parses LOGIN_SUCCESS. Returns undefined if it is invalid. */
export function welcomeOf(fields: Fields): Welcome | undefined {
  const { username, session, publisher, expect, at, missed, missedAfter, silenceLimitMs } = fields
  const version = versionRangeFrom(fields['version'])
  const lineage = lineageOf(fields['lineage'])
  if (typeof session !== 'string' || typeof publisher !== 'string' || lineage === undefined) return undefined
  if (!isCount(expect) || expect < 1 || !isCount(at)) return undefined
  if (version === undefined || !isCount(silenceLimitMs)) return undefined
  return {
    username: typeof username === 'string' ? username : undefined,
    session: session as SessionToken,
    publisher: publisher as PublisherId,
    expect,
    at,
    lineage,
    servers: endpointsOf(fields['servers']),
    online: onlineListOf(fields),
    version,
    silenceLimitMs,
    missed: isCount(missed) ? missed : 0,
    missedAfter: isCount(missedAfter) ? missedAfter : 0,
    places: messagePlacesOf(fields),
    durable: filtersOf({ filters: fields['durable'] }),
    cursors: featuresOf(fields).includes('cursors') ? cursorsOf(fields) : undefined,
  }
}

export function cursorsOf({ cursors }: Fields): ReadonlyMap<string, LogIndex> {
  const isCursor = (value: unknown): value is [string, LogIndex] =>
    Array.isArray(value) && typeof value[0] === 'string' && isCount(value[1])
  return new Map(Array.isArray(cursors) ? cursors.filter(isCursor) : [])
}

/** Parses NOT_PUBLISHED. Returns undefined if it has no message id. */
export function refusalOf(
  fields: Fields,
): { id: number; reason: NotPublishedReason; info: string } | undefined {
  const { id, reason } = fields
  if (!isCount(id)) return undefined
  const known = notPublishedReasons.find((name) => name === reason) ?? 'malformed'
  return { id, reason: known, info: infoOf(fields) }
}

export function broadcastOf(fields: Fields, own: PublisherId | undefined): Broadcast | undefined {
  const { activity, topic, epoch, index, timestamp, publisher, n, retain } = fields
  if (typeof activity !== 'object' || activity === null || Array.isArray(activity)) return undefined
  if (
    typeof epoch !== 'string' ||
    typeof publisher !== 'string' ||
    !isCount(index) ||
    !isCount(timestamp) ||
    !isCount(n)
  )
    return undefined
  const user = (activity as Fields)['authenticated_user']
  const deadLetter = deadLetterIn(fields['meta'])
  const { props, mayReply } = (fields['meta'] ?? {}) as Fields
  return {
    activity: activity as Fields,
    topic: typeof topic === 'string' ? topic : undefined,
    user: typeof user === 'string' ? user : '',
    publisher: publisher as PublisherId,
    n,
    timestamp,
    epoch: epoch as Epoch,
    index,
    own: own !== undefined && isSameSession(publisher, own),
    past: pastMarkOf(fields),
    ...((retain === 'keep' || retain === 'clear') && { retain }),
    ...(deadLetter && { deadLetter }),
    ...(typeof props === 'string' && { props, ...(typeof mayReply === 'boolean' && { mayReply }) }),
  }
}

/** The part of a publisher id before the dot identifies the session, and the rest identifies the process. */
function isSameSession(publisher: string, own: string): boolean {
  const dot = own.indexOf('.')
  return publisher === own || (dot > 0 && publisher.startsWith(own.slice(0, dot)))
}

/** The log positions of this client's messages that a command reports. */
export function messagePlacesOf({ places }: Fields): readonly MessagePlace[] {
  return Array.isArray(places) ? places.filter(isMessagePlace) : []
}

function isMessagePlace(value: unknown): value is MessagePlace {
  const { id, count, epoch, index, timestamp } = (value ?? {}) as Fields
  return typeof epoch === 'string' && [id, count, index, timestamp].every(isCount)
}

/** An activity's log position, even if the rest of its line is invalid. */
export function linePositionOf(fields: Fields): LinePosition | undefined {
  const { publisher, n } = fields
  const place = epochOf(fields)
  if (place === undefined || typeof publisher !== 'string' || !isCount(n)) return undefined
  const past = pastMarkOf(fields)
  return { ...place, publisher: publisher as PublisherId, n, ...(past === undefined ? {} : { past }) }
}

const pastMarkOf = ({ replayed, retained }: Fields): PastMark | undefined =>
  retained === true ? 'retained' : replayed === true ? 'replayed' : undefined

export function endpointsOf(value: unknown): Endpoint[] {
  if (!Array.isArray(value)) return []
  return value.flatMap((each: unknown) => endpointOf(each) ?? [])
}

export function endpointOf(value: unknown): Endpoint | undefined {
  const { hostname, port } = (value ?? {}) as Fields
  const number = typeof port === 'string' ? Number(port) : port
  if (typeof hostname !== 'string' || !isCount(number) || number < 1 || number > 65_535) return undefined
  return { hostname, port: number }
}

export function epochOf(fields: Fields): { epoch: Epoch; index: LogIndex } | undefined {
  const { epoch, index } = fields
  if (typeof epoch !== 'string' || epochNumber(epoch as Epoch) === 0 || !isCount(index) || index < 1)
    return undefined
  return { epoch: epoch as Epoch, index }
}

/** Parses a command's list of online users. Returns undefined if the command has no such list. */
export function onlineListOf({ online, onlineMore, presenceDenied }: Fields): OnlineList | undefined {
  if (!Array.isArray(online) || !online.every((name) => typeof name === 'string')) return undefined
  return { names: online, isCut: onlineMore === true, ...(presenceDenied === true && { isDenied: true }) }
}

export interface PresenceLine {
  readonly username: string
  readonly online: boolean
  readonly timestamp: Timestamp
  readonly epoch: Epoch
  readonly index: LogIndex
}

export function presenceOf(fields: Fields): PresenceLine | undefined {
  const { username, online, timestamp } = fields
  const place = epochOf(fields)
  if (typeof username !== 'string' || typeof online !== 'boolean' || !isCount(timestamp)) return undefined
  return place === undefined ? undefined : { username, online, timestamp, ...place }
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

export function infoOf(fields: Fields): string {
  return typeof fields['info'] === 'string' ? fields['info'] : 'no reason given'
}

export function refusalCodeOf({ code }: Fields): RefusalCode | undefined {
  return refusalCodes.find((each) => each === code)
}

export function lineageOf(value: unknown): Lineage | undefined {
  if (!Array.isArray(value)) return undefined
  const isPair = (pair: unknown): boolean =>
    Array.isArray(pair) && typeof pair[0] === 'string' && isCount(pair[1])
  return value.every(isPair) ? (value as Lineage) : undefined
}

/** The filters that a command reports as denied. */
export function deniedOf({ denied }: Fields): readonly string[] {
  return filtersOf({ filters: denied })
}

/** The valid entries of a command's `filters` field. */
export function filtersOf({ filters }: Fields): readonly string[] {
  return Array.isArray(filters) ? filters.filter((filter) => typeof filter === 'string') : []
}
