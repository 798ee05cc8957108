/**
 * Implements `Idempotency-Key`. Each key maps to a session with one message, so the log deduplicates a retry at any
 * server. To distinguish a retry from a key reused for another message, the request is compared with the logged
 * message. So that this still works once the log has dropped the message, an empty entry is also logged, under a
 * publisher id derived from the key and the message.
 */
import { createHash } from 'node:crypto'
import { readUtf8ClientLine } from '@jwp/lines'
import {
  asSessionToken,
  metaOf,
  publisherOf,
  sessionIdOf,
  type LogIndex,
  type MessageMeta,
  type PublisherId,
  type SessionToken,
} from '@jwp/protocol'
import type { ServerCore, ServerInput } from '@jwp/server/core'
import { conflictsTopic } from '../../../core/broker/common/message-codec.js'
import type { PublishOptions } from '../../../core/protocols/http/publish-query.js'
import { nodePlatform } from '../../common/platform.js'
import type { Credentials } from './credentials.js'

export interface IdempotencyNeeds {
  readonly core: () => Pick<ServerCore, 'expiredNumberOf' | 'inspect' | 'hasPublisher'>
  readonly handle: (input: ServerInput) => void
}

export interface KeyedMessage extends PublishOptions {
  /** Any JSON line with the member `activity`. */
  readonly line: Uint8Array
}

const outcomes = ['published', 'conflict'] as const
type Outcome = (typeof outcomes)[number]

/** Derives a session token from the user and the idempotency key, so that every server gets the same one. */
export const sessionOfKey = ({ username, secret }: Credentials, key: string): SessionToken =>
  // Leave out the user's login token, which may be renewed between retries. Users still cannot share a session, because
  // its id also depends on the authenticated username.
  tokenFrom(JSON.stringify(['jwp key', { username, secret }, key]))

/**
 * The sequence number for the message with an idempotency key. A retry gets the same number as the original. If the key
 * is reused after it has expired, the message gets the next number, or subscribers would discard it as a duplicate.
 * @param expected the session's next number
 */
export const numberOfKey = (needs: IdempotencyNeeds, publisher: PublisherId, expected: number): number =>
  Math.max(needs.core().expiredNumberOf(publisher) + 1, expected - 1)

/**
 * The outcome of the requested publish, or `other message` if the key was used for a different one.
 * @param publisher the publisher id of the key's session
 * @param index the log index of the key's message, if known
 */
export function outcomeOfKey(
  needs: IdempotencyNeeds,
  requested: KeyedMessage,
  publisher: PublisherId,
  index: LogIndex | undefined,
): Outcome | 'other message' {
  const entry = index === undefined ? undefined : needs.core().inspect().entryAt(index)
  if (entry?.publisher !== publisher)
    return (
      outcomes.find((each) => needs.core().hasPublisher(fingerprintOf(publisher, requested, each))) ??
      'other message'
    )
  const outcome = entry.topic === conflictsTopic ? 'conflict' : 'published'
  const { ifLast, ttl: expirySeconds } = metaOf(entry.body, nodePlatform)
  const [replaces, topic, retain] = ifLast ?? [undefined, entry.topic, entry.retain]
  const logged = { line: entry.body, topic, isRetained: retain !== undefined, replaces, expirySeconds }
  const fingerprint = fingerprintOf(publisher, requested, outcome)
  if (fingerprintOf(publisher, logged, outcome) !== fingerprint) return 'other message'
  // Logs an empty first entry of this publisher, unless there is one.
  needs.handle({ type: 'record-publisher', publisher: fingerprint, beside: publisher })
  return outcome
}

/**
 * Fingerprints are persisted, so the result for a message without a condition or expiry must match that of earlier
 * releases.
 */
function fingerprintOf(publisher: PublisherId, message: KeyedMessage, outcome: Outcome): PublisherId {
  const { line, topic, isRetained, replaces, expirySeconds } = message
  const read = readUtf8ClientLine(Buffer.from(line))
  const members = Buffer.from((read.ok ? read.line.activity : undefined) ?? []).toString()
  // The metadata distinguishes the raw payload `ON` from `{"text":"ON"}`.
  const { meta } = (read.ok ? read.line.value : {}) as { meta?: MessageMeta }
  const plain = meta === undefined ? [members.trim()] : [members, meta]
  const content =
    replaces === undefined && expirySeconds === undefined
      ? plain
      : [members.trim(), meta?.in, meta?.raw, replaces, expirySeconds, outcome]
  const token = tokenFrom(JSON.stringify([publisher, topic, isRetained, ...content]))
  return publisherOf(sessionIdOf(token, '', nodePlatform), undefined)
}

const tokenFrom = (text: string): SessionToken =>
  asSessionToken(createHash('sha256').update(text).digest('hex').slice(0, 32))
