/** The stored form of a message: a body that holds its payload and its user. No other broker module knows the layout. */
import * as stored from '@jwp/protocol'
import type {
  ActivityLines,
  DeadLetter,
  FinishedLines,
  MessageMeta,
  Platform,
  RetainMark,
} from '@jwp/protocol'
import {
  deadLetterIn,
  decodeProperties,
  maxStoredBytes,
  metaOfDeadLetter,
  pooledBytes,
  withMeta,
  writeRecord,
} from '@jwp/protocol/internal'

/** A message ready for the log. */
export interface StoredMessage {
  readonly body: Uint8Array
  /** The topic, or undefined for a broadcast. */
  readonly topic: string | undefined
  /** The effect on the topic's retained message. */
  readonly retain: RetainMark | undefined
}

/**
 * A compare-and-set message whose condition fails is logged under this topic. No client can read it, since it is the
 * inbox of a session that cannot exist.
 */
export const conflictsTopic = '$session/$conflict'

/**
 * The topic for wills that the ACLs deny: an inbox that no client can read. Such a will must still be published
 * somewhere, because it stays pending until then.
 */
export const deniedWillsTopic = '$session/$denied-will'

interface User {
  readonly username: string
}

const republished: readonly string[] = [
  'qos',
  'props',
  'mayReply',
  'in',
  'raw',
  'ttl',
  'received',
  'timeoutMs',
] satisfies (keyof MessageMeta)[]

const projectionMarks: readonly string[] = [
  'qos',
  'session',
  'stamp',
  'receipt',
  'resent',
  'origin',
  'replaces',
] satisfies (keyof MessageMeta)[]

export class MessageCodec {
  readonly #suffixes = new WeakMap<User, Uint8Array>()
  /**
   * Caches the last user's suffix. A fleet of devices often shares one user, and then needs no map entry per
   * connection.
   */
  readonly #last: { username: string | undefined; suffix: Uint8Array } = {
    username: undefined,
    suffix: new Uint8Array(0),
  }

  constructor(private readonly platform: Platform) {}

  /** @param payload the members of a JSON object, without its braces */
  build(user: User, payload: Uint8Array): Uint8Array {
    return stored.finishLine(payload, this.#suffixOf(user))
  }

  /** Builds the body for a binary payload, possibly in a pooled buffer. Returns undefined if it is too large. */
  buildRaw(user: User, payload: Uint8Array, meta: MessageMeta): Uint8Array | undefined {
    return writeRecord(payload, meta, this.#suffixOf(user), this.platform, pooledBytes)
  }

  /** Like `buildRaw`, for a payload that is too large for it. */
  buildLarge(user: User, payload: Uint8Array, meta: MessageMeta): Uint8Array | undefined {
    // Leave room for the details of a dead letter.
    const maxBytes = maxStoredBytes - 65_536
    return writeRecord(payload, meta, this.#suffixOf(user), this.platform, pooledBytes, maxBytes)
  }

  /** Like `build`, but adds `meta` if given. Returns undefined if the result is too large. */
  buildWithMeta(user: User, payload: Uint8Array, meta: MessageMeta | undefined): Uint8Array | undefined {
    const body = this.build(user, payload)
    return meta === undefined ? body : withMeta(body, meta, this.platform)
  }

  /**
   * Adds a compare-and-set condition to a retained message from `build`. Returns undefined if the result is too large.
   */
  conditional({ body, topic, retain }: StoredMessage, replaces: number): StoredMessage | undefined {
    const marked = withMeta(
      body,
      { ...stored.metaOf(body, this.platform), ifLast: [replaces, topic!, retain!] },
      this.platform,
    )
    return marked && { body: marked, topic: conflictsTopic, retain: undefined }
  }

  /** The topic that a conditional message was published to. Undefined: its condition has been removed. */
  conditionTopicOf(body: Uint8Array): string | undefined {
    return stored.metaOf(body, this.platform).ifLast?.[1]
  }

  /** Adds `replaces` to a room member's message from `build`. Such messages are far below the size limit. */
  replacing(body: Uint8Array, replaces: NonNullable<MessageMeta['replaces']>): Uint8Array {
    return withMeta(body, { replaces }, this.platform)!
  }

  /** The response topic, if the publisher's server has allowed replies to it. */
  replyTopicOf(body: Uint8Array): string | undefined {
    const { props = '', mayReply } = stored.metaOf(body, this.platform)
    return mayReply === true ? decodeProperties(props, this.platform).responseTopic : undefined
  }

  timeoutOf(body: Uint8Array): number | undefined {
    return stored.metaOf(body, this.platform).timeoutMs
  }

  /**
   * The same message without the metadata that ties it to its publisher's session.
   * @param dead makes it a dead letter, which expires with its original. Details are omitted if they exceed the size
   * limit.
   */
  forRepublishing(body: Uint8Array, dead?: DeadLetter): Uint8Array {
    const all = Object.entries(stored.metaOf(body, this.platform))
    const meta: MessageMeta = Object.fromEntries(all.filter(([name]) => republished.includes(name)))
    const expiry = dead !== undefined &&
      meta.ttl !== undefined && {
        received: Math.min(
          meta.received ?? Infinity,
          Math.floor(stored.unixMsOfTimestamp(dead.timestamp) / 1_000),
        ),
      }
    const build = (details: DeadLetter | undefined): Uint8Array | undefined =>
      withMeta(body, { ...meta, ...expiry, ...(details && metaOfDeadLetter(details)) }, this.platform)
    return build(dead) ?? build(dead && { ...dead, error: '…' }) ?? build(undefined) ?? body
  }

  /** The same message without its payload and properties. It keeps its user, and the metadata that projections read. */
  withoutPayload(body: Uint8Array): Uint8Array {
    const all = Object.entries(stored.metaOf(body, this.platform))
    const meta: MessageMeta = Object.fromEntries(all.filter(([name]) => projectionMarks.includes(name)))
    const empty = this.build({ username: this.userOf(body) }, this.platform.encodeUtf8('"purged":true'))
    return withMeta(empty, meta, this.platform)!
  }

  /** The dead-letter details. Undefined for an ordinary message, or a dead letter from an earlier release. */
  deadLetterOf(body: Uint8Array): DeadLetter | undefined {
    return deadLetterIn(stored.metaOf(body, this.platform))
  }

  buildBatch(user: User, payloads: ActivityLines): FinishedLines {
    return stored.finishLines(payloads, this.#suffixOf(user))
  }

  /** The error for an oversized payload, or undefined if a payload of this size fits. */
  whyTooLong(user: User, payloadBytes: number): string | undefined {
    return stored.whyTooLong(payloadBytes, this.#suffixOf(user).length)
  }

  userOf(body: Uint8Array): string {
    return stored.userOfLine(body, this.platform)
  }

  /** The payload as JSON, including `authenticated_user`. A longer one is truncated and ends in an ellipsis. */
  payloadOf(body: Uint8Array, maxBytes: number): string {
    return stored.activityOfLine(body, maxBytes, this.platform)
  }

  #suffixOf(user: User): Uint8Array {
    if (user.username === this.#last.username) return this.#last.suffix
    let suffix = this.#suffixes.get(user)
    if (suffix === undefined)
      this.#suffixes.set(user, (suffix = stored.endingFor(user.username, this.platform)))
    this.#last.username = user.username
    return (this.#last.suffix = suffix)
  }
}
