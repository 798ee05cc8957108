/** What a worker records for the checkers. */
import type { ServerProcess } from '../server-process.js'

/** One attempt to join a consumer group with CONSUME, and its outcome. */
export interface Membership {
  readonly id: number
  readonly server: ServerProcess
  /** When the server confirmed the membership with CONSUMING. */
  confirmedAtMs?: number
  /** When the membership ended other than by UNCONSUMED. */
  lostAtMs?: number
  /** The membership ended with a REDIRECT. */
  isMoved?: boolean
  /**
   * A second CONSUME has lowered the concurrency to 0. If the lease had just expired, that CONSUME has rejoined the
   * group.
   */
  isStopping?: boolean
  /** The group's missed jobs, as JOBS_MISSED has told it. */
  missed: number
  /** The unsettled jobs, by their numbers. */
  readonly held: Map<number, JobRun>
  /** The highest number of jobs held at once. */
  mostHeld: number
}

/** One execution of a job by a worker. A redelivery under the same lease belongs to the same execution. */
export interface JobRun {
  /** The id of the job's message, as `publisher:n`. */
  readonly key: string
  readonly attempt: number
  /** When the job arrived. A worker that hangs starts it later. */
  readonly atMs: number
  readonly lease: string | undefined
  /** Whether the worker held no other job when this execution began. */
  readonly beganAlone: boolean
  /** An earlier execution of the same job that was still running in this worker when this one began. */
  readonly overlaps: JobRun | undefined
  /** The worker's group membership through which this job was last delivered. Each rejoin starts a new membership. */
  membership: Membership
  /** Absent if the job is still running, or was lost with its membership. */
  outcome?: 'done' | 'failed' | 'returned'
}

/** A worker that was redirected has resumed. */
export interface Move {
  readonly from: Membership
  /** The time from the redirect's arrival until the worker had resumed. */
  readonly tookMs: number
  /** The jobs that the worker was running at the redirect, and has not got back. */
  readonly dropped: readonly JobRun[]
}
