/** What a worker records for the checkers. */
import type { ServerProcess } from '../server-process.js'

/** One CONSUME, and what became of it. */
export interface Membership {
  readonly id: number
  readonly server: ServerProcess
  /** When CONSUMING came. */
  confirmedAtMs?: number
  /** When it ended other than by UNCONSUMED. */
  lostAtMs?: number
  /** The unsettled jobs, by their numbers. */
  readonly held: Map<number, JobRun>
  /** The most that it has held at once. */
  mostHeld: number
}

/** One delivery of a job. */
export interface JobRun {
  /** `publisher:n` of its message. */
  readonly key: string
  readonly attempt: number
  readonly atMs: number
  readonly membership: Membership
  /** Absent: it was lost with its membership, or still runs. */
  outcome?: 'done' | 'failed' | 'returned'
}
