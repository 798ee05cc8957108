/**
 * The lease record, which is the only election state that replicated clocks share. It holds the leader, the lease
 * duration and the upper bound on timestamps together, so that one compare-and-set guards them all.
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
  /** The lease duration. A standby may take over once it has seen no renewal for this long, plus 10 %. */
  readonly leaseMs: number
  /** No clock has issued a timestamp at or above this value. */
  readonly ceiling: Timestamp
  /** The leader has shut down gracefully, so a standby may take over without waiting. */
  readonly released: boolean
}

/**
 * The stored lease record with its revision, which increases with every write. Revision 0 means that no record exists.
 */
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
