/** The public types of consumer groups. */
import type { Activity } from '@jwp/protocol'
import type { Broadcast } from './broadcast.js'

export interface ConsumeOptions {
  /** Members with the same name share the jobs, and must use the same filter. */
  readonly group: string
  /** How many handlers run at once (default: 1). */
  readonly concurrency?: number
  /** After this many attempts a job becomes a dead letter (default: 5). It applies to the whole group. */
  readonly maxAttempts?: number
  /** The delay before the first retry, which doubles up to 60 s (default: 1,000). It applies to the whole group. */
  readonly backoffMs?: number
  /** A member that is silent for this long loses its jobs (default: 30,000). Running handlers renew the lease. */
  readonly leaseMs?: number
}

/** A message that one member of a group is to handle. */
export interface Job<T = Activity> extends Broadcast<T> {
  readonly topic: string
  /**
   * The attempt number, from 1. It rises after a handler throws, a lease times out or a member is lost, but not after a
   * planned move to another server.
   */
  readonly attempt: number
}

/** A member of a group. It joins again after a failover. */
export interface Consumer {
  /**
   * Resolves when the consumer has stopped or its connection was closed. Rejects with NotAllowed or Refused if the
   * servers end it, such as for a deleted group, or with the connection's error. Awaiting it is optional.
   */
  readonly ended: Promise<void>
  /**
   * Takes no more jobs, returns those that have not started, and resolves when the running ones have finished. It never
   * rejects. A handler may call it, but must not await it.
   */
  stop(): Promise<void>
}
