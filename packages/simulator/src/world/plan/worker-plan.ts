/** A member of a consumer group, as plain data. */
export interface WorkerPlan {
  /** Also its host. */
  readonly name: string
  /** It begins at the first, and reconnects to any. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  /** The same for all members of a group. */
  readonly group: GroupPlan
  readonly concurrency: number
  readonly leaseMs: number
  /** It resumes its session and its jobs when it reconnects. Default: it is a client of an earlier release. */
  readonly resumes?: boolean
  /** How long a job takes, from and to. */
  readonly jobMs: readonly [number, number]
}

export interface GroupPlan {
  readonly name: string
  readonly filter: string
  readonly maxAttempts: number
  readonly backoffMs: number
  /** Every n-th message of a publisher fails at its first attempt. Default: none. */
  readonly failsOnceEvery?: number
  /** Every n-th fails at all attempts. Default: none. */
  readonly failsAlwaysEvery?: number
}
