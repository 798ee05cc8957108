/**
 * The only state that replicated clocks share: one record in a compare-and-set store. It holds the leader, the lease
 * duration and the ceiling together, so that one comparison guards them all.
 */
import {
  count,
  finite,
  flag,
  MalformedMessage,
  port,
  record,
  text,
  type ClockAddress,
  type Timestamp,
} from '@jwp/protocol'
import { clockPeersOptions } from './clock-options.js'

export interface LeaseRecord {
  /** The id of the leader's run. A restarted clock has a new id. */
  readonly leader: string
  /** The address at which servers reach the leader. */
  readonly place: ClockAddress
  /** A standby that has seen this record unchanged for this long, plus 10 %, may replace it. */
  readonly leaseMs: number
  /** No clock has issued a timestamp at or above this value. */
  readonly ceiling: Timestamp
  /** The leader has shut down gracefully, so a standby may take over without waiting. */
  readonly released: boolean
}

/** The record as the store has it. Every write gets a revision above all before; 0: there is no record. */
export interface LeaseView {
  readonly revision: number
  readonly record: LeaseRecord | undefined
}

/**
 * A shorter lease would expire during ordinary pauses, and a longer one would leave a cluster without a clock for too
 * long.
 */
const { min: minLeaseMs, max: maxLeaseMs } = clockPeersOptions.leaseMs

const check = record({
  leader: text(512),
  place: record({ host: text(256), port }),
  leaseMs: finite,
  ceiling: count,
  released: flag,
})

/** @throws MalformedMessage: the record was not written by a clock. */
export function leaseRecordFromWire(raw: unknown): LeaseRecord {
  const found: LeaseRecord = check(raw, 'the record')
  if (found.leaseMs < minLeaseMs || found.leaseMs > maxLeaseMs)
    throw new MalformedMessage(`leaseMs is not between ${minLeaseMs} and ${maxLeaseMs}`)
  return found
}
