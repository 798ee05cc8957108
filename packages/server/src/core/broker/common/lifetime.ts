/** When a message with a Message Expiry Interval expires. */
import { unixMsOfTimestamp, type MessageMeta, type Timestamp } from '@jwp/protocol'

/**
 * How long a message with this Message Expiry Interval stays deliverable. An interval of 0 counts as one second, which
 * the message needs to cross the cluster and reach idle subscribers.
 */
export const lifetimeMsOf = (ttl: number): number => 1_000 * Math.max(ttl, 1)

/** The time at which a message expires, or undefined if it never does. */
export const expiryUnixMsOf = (
  { ttl, received = Infinity }: MessageMeta,
  timestamp: Timestamp,
): number | undefined =>
  ttl === undefined ? undefined : Math.min(unixMsOfTimestamp(timestamp), 1_000 * received) + lifetimeMsOf(ttl)

/** Whether a message has expired by the cluster's clock, on which all servers agree. */
export const hasExpiredAt = (now: Timestamp, meta: MessageMeta, timestamp: Timestamp): boolean =>
  (expiryUnixMsOf(meta, timestamp) ?? Infinity) <= unixMsOfTimestamp(now)
