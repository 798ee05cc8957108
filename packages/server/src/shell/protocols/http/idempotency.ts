/**
 * `Idempotency-Key`: a key stands for a session with one message, so the log drops a retry at any server.
 * To tell a retry from a key that is reused for another message, the logged message is compared with the request. For the
 * time after the retention, an empty entry of a second publisher, named after key and message, records which message it was.
 */
import { createHash } from 'node:crypto'
import { readUtf8ClientLine } from '@jwp/lines'
import {
  asSessionToken,
  publisherOf,
  sessionIdOf,
  type LogIndex,
  type PublisherId,
  type SessionToken,
} from '@jwp/protocol'
import type { ServerCore, ServerInput } from '@jwp/server/core'
import { nodePlatform } from '../../platform.js'
import type { Credentials } from './credentials.js'

export interface IdempotencyNeeds {
  readonly core: () => Pick<ServerCore, 'expiredNumberOf' | 'inspect' | 'hasPublisher'>
  readonly handle: (input: ServerInput) => void
}

export interface KeyedMessage {
  /** Any JSON line with the member `activity`. */
  readonly line: Uint8Array
  readonly topic: string | undefined
  readonly isRetained: boolean
}

/** The same for the same key of the same user, at every server. */
export const sessionOfKey = ({ username, secret }: Credentials, key: string): SessionToken =>
  // Not a user's token, which may be renewed between two tries. Sessions of two users differ anyway.
  tokenFrom(JSON.stringify(['jwp key', { username, secret }, key]))

/**
 * The number of a key's message. A key that is used again after its expiry takes the next one, because subscribers
 * discard a number that they have had.
 * @param expected the session's next number
 */
export const numberOfKey = (needs: IdempotencyNeeds, publisher: PublisherId, expected: number): number =>
  Math.max(needs.core().expiredNumberOf(publisher) + 1, expected - 1)

/**
 * Whether the message that the log has under this key is the requested one.
 * @param publisher of the key's session
 * @param index of its message, if known
 */
export function isSameMessage(
  needs: IdempotencyNeeds,
  requested: KeyedMessage,
  publisher: PublisherId,
  index: LogIndex | undefined,
): boolean {
  const fingerprint = fingerprintOf(publisher, requested)
  const entry = index === undefined ? undefined : needs.core().inspect().entryAt(index)
  if (entry?.publisher !== publisher) return needs.core().hasPublisher(fingerprint)
  const logged = { line: entry.body, topic: entry.topic, isRetained: entry.retain !== undefined }
  if (fingerprintOf(publisher, logged) !== fingerprint) return false
  // Logs an empty first entry of this publisher, unless there is one.
  needs.handle({ type: 'record-publisher', publisher: fingerprint, beside: publisher })
  return true
}

function fingerprintOf(publisher: PublisherId, { line, topic, isRetained }: KeyedMessage): PublisherId {
  const read = readUtf8ClientLine(Buffer.from(line))
  const members = Buffer.from((read.ok ? read.line.activity : undefined) ?? []).toString()
  // Only raw payloads have it. It tells `ON` from `{"text":"ON"}`.
  const { meta } = (read.ok ? read.line.value : {}) as { meta?: unknown }
  const content = meta === undefined ? [members.trim()] : [members, meta]
  const token = tokenFrom(JSON.stringify([publisher, topic, isRetained, ...content]))
  return publisherOf(sessionIdOf(token, '', nodePlatform), undefined)
}

const tokenFrom = (text: string): SessionToken =>
  asSessionToken(createHash('sha256').update(text).digest('hex').slice(0, 32))
