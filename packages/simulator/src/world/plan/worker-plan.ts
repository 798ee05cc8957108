/** A member of a consumer group, as plain data. */
export interface WorkerPlan {
  /** The worker's name, which is also its host. */
  readonly name: string
  /** The worker connects to the first of these servers, and reconnects to any. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  /** The group's settings, which all its members share. */
  readonly group: GroupPlan
  readonly concurrency: number
  readonly leaseMs: number
  /**
   * Whether the worker resumes its session and jobs after a reconnect. Default false, like clients of earlier releases.
   */
  readonly resumes?: boolean
  /** The minimum and maximum duration of a job. */
  readonly jobMs: readonly [number, number]
}

export interface GroupPlan {
  readonly name: string
  readonly filter: string
  readonly maxAttempts: number
  readonly backoffMs: number
  /** Every n-th message of a publisher fails at its first attempt. Default: none. */
  readonly failsOnceEvery?: number
  /** Every n-th message of a publisher fails at all attempts. Default: none. */
  readonly failsAlwaysEvery?: number
}
