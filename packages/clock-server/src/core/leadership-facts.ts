/** Inputs and effects of leader election among replicated clocks. */
import type { ClockAddress } from '@jwp/protocol'
import type { LeaseRecord, LeaseView } from './lease-record.js'

/** The same instant on the monotonic clock and the wall clock. */
export interface Moment {
  /** Monotonic milliseconds from an arbitrary origin. They may stand still while the machine sleeps. */
  readonly steadyMs: number
  /** Wall-clock time in Unix milliseconds. It may jump. */
  readonly unixMs: number
}

export type LeadershipInput =
  | { readonly type: 'start' }
  /** Answers `read-lease`. */
  | { readonly type: 'lease-read'; readonly view: LeaseView }
  /** Answers `write-lease`: the write has succeeded and is durable. */
  | { readonly type: 'lease-written'; readonly revision: number }
  /** Answers `write-lease`: another clock has written since `ifRevision`. */
  | { readonly type: 'lease-refused'; readonly view: LeaseView }
  /** Answers `read-lease` or `write-lease`: the call has failed, and its outcome is unknown. */
  | { readonly type: 'store-failed'; readonly info: string }
  | { readonly type: 'tick' }
  /** Nothing listens at the leader's address. */
  | { readonly type: 'leader-gone' }
  /** This clock is shutting down gracefully. */
  | { readonly type: 'release' }

/** At most one call to the store is in flight, and each gets exactly one answer. */
export type LeadershipEffect =
  | { readonly type: 'read-lease' }
  /** Writes the lease record, provided that its revision is still `ifRevision` (0 if it must not exist). */
  | { readonly type: 'write-lease'; readonly ifRevision: number; readonly record: LeaseRecord }
  | { readonly type: 'report'; readonly event: LeadershipEvent }
  /** `release` has finished, successfully or not. */
  | { readonly type: 'released' }

export type LeadershipEvent =
  | { readonly event: 'leads' }
  | { readonly event: 'follows'; readonly leader: ClockAddress }
  /** This clock's lease expired before it could be renewed. Another clock has not necessarily taken over. */
  | { readonly event: 'lease-lost'; readonly why: string }
  | { readonly event: 'store-lost'; readonly info: string }
  | { readonly event: 'store-back' }
