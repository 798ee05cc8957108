/**
 * Defines the ids of sessions and of their holders (the client processes that use them), and the body of `resumed`
 * entries.
 *
 * A session is identified by a public id derived from its secret token. Each process that sends a `holder` id at login
 * gets its own sequence of message numbers. So two processes with the same token, perhaps on both sides of a partition,
 * never publish different messages under one number.
 */
import { asPublisherId, type PublisherId, type SessionId, type SessionToken } from './ids.js'
import type { Platform } from './machine.js'
import { count, hex, list, MalformedMessage, record, type Check } from './shape.js'

/** The most sessions in one `resumed` log entry, at about 60 bytes each. */
export const maxHoldingsPerEntry = 1_000

/** The length in hex digits of the suffix that distinguishes processes using the same session. */
const markDigits = 8

/**
 * Records that a client process is using a session, at the server that publishes this entry. `mark` identifies the
 * process. `stamp` orders the session's resumptions: it is the time in Unix milliseconds, raised above every stamp seen
 * so far, or 0 for a new session.
 */
export type SessionHolding = readonly [session: SessionId, stamp: number, mark: string]

/** The body of a `resumed` entry, which a server publishes when clients have resumed their sessions there. */
export interface ResumedBody {
  readonly sessions: readonly SessionHolding[]
}

const sessionId = hex(32) as Check<SessionId>
const mark = hex(markDigits)
const holding: Check<SessionHolding> = (value, where) => {
  if (!Array.isArray(value) || value.length !== 3) throw new MalformedMessage(`${where} is not a triple`)
  return [sessionId(value[0], where), count(value[1], where), mark(value[2], where)]
}

export const resumedBodyShape: Check<ResumedBody> = record({ sessions: list(holding, maxHoldingsPerEntry) })

type Hashing = Pick<Platform, 'sha256Hex'>

/**
 * A session's public id. It is a hash of the token and the username, so any server can verify the owner without a
 * table: only a client with that token and name gets the same id.
 */
export function sessionIdOf(token: SessionToken, username: string, platform: Hashing): SessionId {
  return platform.sha256Hex(`jwp session ${token} ${username}`).slice(0, 32) as SessionId
}

/** A short hash that distinguishes the holders of one session without revealing anything about them. */
export function holderMark(token: SessionToken, holder: string, platform: Hashing): string {
  return platform.sha256Hex(`jwp holder ${token} ${holder}`).slice(0, markDigits)
}

/** A holder's publisher id. Without a holder's suffix, it is the session id. */
export function publisherOf(session: SessionId, mark: string | undefined): PublisherId {
  return asPublisherId(mark === undefined ? session : `${session}.${mark}`)
}

/** Whether this publisher id belongs to a process that uses this session. */
export function isPublisherOf(session: SessionId, publisher: PublisherId): boolean {
  const rest = publisher.startsWith(session) ? publisher.slice(session.length) : 'x'
  return rest === '' || (rest.length === markDigits + 1 && /^\.[0-9a-f]+$/.test(rest))
}
