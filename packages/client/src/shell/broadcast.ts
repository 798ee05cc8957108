/** The message type that applications receive. */
import { anonymous, unixMsOfTimestamp, type Activity, type DeadLetter } from '@jwp/protocol'
import type { Broadcast as PositionedBroadcast } from '@jwp/client/core'
import { cursorAt } from '@jwp/protocol/internal'
import { receivedProperties, type MessageProperties, type ReplyTo } from './properties.js'

/** What can be published: a JSON object, also one whose type is an `interface`. Not an array or a function. */
export type Payload =
  Activity | (object & { readonly [Symbol.iterator]?: never; readonly [Symbol.hasInstance]?: never })

/**
 * A received message. All clients see messages in the same order.
 * @typeParam T the type that the program expects of the payload. It is not checked at run time
 */
export interface Broadcast<T = Activity> extends MessageProperties {
  readonly activity: T
  /** The message's topic, or undefined for a broadcast to all clients. */
  readonly topic: string | undefined
  /** The sender; `anonymous` for clients without a login. */
  readonly user: string
  /** When the message was ordered, by the cluster's clock. */
  readonly time: Date
  /** The exact timestamp, which increases from one broadcast to the next. */
  readonly timestamp: number
  /** The message's position, for `history`, `subscribe({ from })` and `ifLast`. Valid on any server. */
  readonly cursor: string
  /** The log index. Use it to compare the order of two broadcasts of one connection. */
  readonly index: number
  readonly epoch: string
  /** The session that published the message. `n` is the message's sequence number in that session, from 1. */
  readonly publisher: string
  readonly n: number
  /** Whether this connection published the message. */
  readonly own: boolean
  /**
   * Set if it was published before the subscription began: `replayed` if the subscription asked for past messages,
   * `retained` if it is the topic's retained message. Undefined for a live message.
   */
  readonly past: 'replayed' | 'retained' | undefined
  /** The message was published with `retain`, to set or clear its topic's retained message. Absent otherwise. */
  readonly retain?: true
  /**
   * The topic no longer has a retained message. Every subscriber gets a message that has `cleared` it. With the option
   * `removals`, a subscription also hears of other removals: their `activity` is empty, `past` is `retained`, and the
   * other fields describe the message that is gone.
   */
  readonly removed?: 'cleared' | 'expired' | 'purged' | 'unknown'
  /** Only under `$dead/`: why the job has failed, and which message it was. */
  readonly deadLetter?: DeadLetter
  /** Only on a request: where `respond` sends the reply. */
  readonly replyTo?: ReplyTo | undefined
}

/** Converts the core's broadcast to the public type. */
export function toPublicBroadcast(positioned: PositionedBroadcast): Broadcast {
  const { activity, topic, user, timestamp, index, epoch, publisher, n, own, past, deadLetter } = positioned
  const time = new Date(unixMsOfTimestamp(timestamp))
  const name = user === '' ? anonymous : user
  return {
    activity,
    topic,
    user: name,
    time,
    timestamp,
    cursor: cursorAt(timestamp),
    index,
    epoch,
    publisher,
    n,
    own,
    past,
    ...((positioned.retain !== undefined || past === 'retained') && { retain: true }),
    ...(positioned.retain === 'clear' && { removed: positioned.removed ?? 'cleared' }),
    ...(deadLetter && { deadLetter }),
    ...(positioned.props !== undefined && receivedProperties(positioned.props, positioned.mayReply)),
  }
}
