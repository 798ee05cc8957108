/** The interface shared by the standalone, file-backed clock and the replicated, etcd-backed one. */
import type { AskerId, ClockInput } from '@jwp/clock-server/core'
import type { ClockMessage, ClockAddress } from '@jwp/protocol'
import type { RecordStores } from './record-keepers.js'

export type ClientInput = Extract<ClockInput, { type: 'request' } | { type: 'asker-gone' }>

export type Answer = (asker: AskerId, message: ClockMessage) => void

export interface ClockState {
  readonly last: number
  readonly ceiling: number
  readonly served: number
  readonly refused: number
  readonly waiting: number
}

/** The election state of a replicated clock. */
export interface LeadershipState {
  readonly isLeader: boolean
  /** Milliseconds until this leader must have renewed its lease. */
  readonly leaseLeftMs: number
  /** Where the leader is, if another clock leads and is known. */
  readonly leader: ClockAddress | undefined
  /** How often this clock has begun to lead. */
  readonly terms: number
  /** The number of requests redirected to the leader. */
  readonly sentOn: number
  /** Calls to etcd that failed. */
  readonly storeFailures: number
  /** The last error from etcd, while it is unavailable. */
  readonly trouble: string | undefined
}

export interface ClockEngine {
  /** The election state, or undefined for a standalone clock. */
  readonly leadership: LeadershipState | undefined
  readonly state: ClockState
  /** Stores the term, root and members of clusters in strict mode. */
  readonly records: RecordStores
  /** Extra fields for `/status`. */
  readonly about: object
  handle(input: ClientInput): void
  /** Resolves when all pending work has finished or been abandoned. */
  stop(): Promise<void>
}
