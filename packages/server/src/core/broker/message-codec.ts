/** The stored form of a message: a body that holds its payload and its user. No other broker module knows the layout. */
import * as stored from '@jwp/protocol'
import type { ActivityLines, FinishedLines, MessageMeta, Platform, RetainMark } from '@jwp/protocol'

/** A message ready for the log. */
export interface StoredMessage {
  readonly body: Uint8Array
  /** Undefined: a broadcast. */
  readonly topic: string | undefined
  /** The effect on the topic's retained message. */
  readonly retain: RetainMark | undefined
}

interface User {
  readonly username: string
}

export class MessageCodec {
  readonly #suffixes = new WeakMap<User, Uint8Array>()

  constructor(private readonly platform: Platform) {}

  /** @param payload the members of a JSON object, without its braces */
  build(user: User, payload: Uint8Array): Uint8Array {
    return stored.finishLine(payload, this.#suffixOf(user))
  }

  /** For a payload of any bytes. Undefined: it is too large. */
  buildRaw(user: User, payload: Uint8Array, meta: MessageMeta): Uint8Array | undefined {
    return stored.buildRecord(payload, meta, this.#suffixOf(user), this.platform)
  }

  /** The same message without its expiry, and without the marks by which a session's messages are judged. */
  forRepublishing(body: Uint8Array): Uint8Array {
    const { session, ttl, qos, props } = stored.metaOf(body, this.platform)
    if (session === undefined && ttl === undefined) return body
    const meta = { ...(qos !== undefined && { qos }), ...(props !== undefined && { props }) }
    return this.buildRaw({ username: this.userOf(body) }, stored.payloadOfRecord(body, this.platform), meta)!
  }

  buildBatch(user: User, payloads: ActivityLines): FinishedLines {
    return stored.finishLines(payloads, this.#suffixOf(user))
  }

  /** Undefined: a payload of this size fits. */
  whyTooLong(user: User, payloadBytes: number): string | undefined {
    return stored.whyTooLong(payloadBytes, this.#suffixOf(user).length)
  }

  userOf(body: Uint8Array): string {
    return stored.userOfLine(body, this.platform)
  }

  /** The payload as JSON, including `authenticated_user`. A longer one is cut and ends in an ellipsis. */
  payloadOf(body: Uint8Array, maxBytes: number): string {
    return stored.activityOfLine(body, maxBytes, this.platform)
  }

  #suffixOf(user: User): Uint8Array {
    let suffix = this.#suffixes.get(user)
    if (suffix === undefined)
      this.#suffixes.set(user, (suffix = stored.endingFor(user.username, this.platform)))
    return suffix
  }
}
