/** When a message with a Message Expiry Interval expires. */
import { unixMsOfTimestamp, type MessageMeta, type Timestamp } from '@jwp/protocol'

/**
 * How long a message with this Message Expiry Interval is delivered. 0 asks that it waits for no subscriber, but it
 * needs time to cross the cluster and reach the idle ones.
 */
export const lifetimeMsOf = (ttl: number): number => 1_000 * Math.max(ttl, 1)

/** Undefined: never. */
export const expiryUnixMsOf = (
  { ttl, received = Infinity }: MessageMeta,
  timestamp: Timestamp,
): number | undefined =>
  ttl === undefined ? undefined : Math.min(unixMsOfTimestamp(timestamp), 1_000 * received) + lifetimeMsOf(ttl)

/** By the cluster's clock, on which all servers agree. */
export const hasExpiredAt = (now: Timestamp, meta: MessageMeta, timestamp: Timestamp): boolean =>
  (expiryUnixMsOf(meta, timestamp) ?? Infinity) <= unixMsOfTimestamp(now)
