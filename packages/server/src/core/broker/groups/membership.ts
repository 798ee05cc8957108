/** One client's membership in one group, at the client's server: the jobs that it holds, and their outcomes. */
import type { LogIndex, Refusal, SessionRule } from '@jwp/protocol'
import { errorTextOf } from '@jwp/protocol/internal'
import type { Slice } from '../history/values/chunks.js'
import { noWait, type OperationBatcher, type PendingEntry } from '../mqtt-sessions/operation-batcher.js'
import type { ClientState } from '../common/client-state.js'
import type { GroupRow, Operation, Settlement } from './rows.js'
import type { ConsumeRequest, Outcome } from '../common/commands.js'

/** The protocol adapter's callbacks for a membership. They are called at the end of a turn. */
export interface Worker {
  /** Called when the membership is committed. */
  joined(): void
  /** Delivers jobs to the worker. @param slices one message per job; the jobs are numbered from `first` */
  take(slices: readonly Slice[], first: number, attempt: number, lease: string): void
  /** The group's count of missed jobs has increased. @param before the group's row when the member asked to join */
  missed(row: GroupRow, before: GroupRow | undefined): void
  /** The server has refused or ended the membership. */
  ended(why: Refusal): void
  /** Called when the member has left after `Members.retire`. */
  retired?(): void
}

interface HeldJob {
  readonly lease: string
  readonly index: LogIndex
  /** Whether this is the job's last attempt. Only then is its error logged. */
  readonly isLast: boolean
}

export class Membership {
  readonly jobs = new Map<number, HeldJob>()
  /** The leases that were handed to the worker. */
  readonly handed = new Set<string>()
  lastJob = 0
  capacity: number
  /** The log entry of the member's last `join`, or of a later call to `Members.retire` or `Members.reinstate`. */
  pending = noWait
  /** When the member's last `join` was logged. */
  joinedMs = 0
  /** The login's ACLs at the member's last `join`. */
  rules: readonly SessionRule[] | undefined
  /** The member's consumer id in the groups table. Undefined if it cannot reclaim its jobs. */
  consumer: string | undefined
  /** The group's row at the time when the member asked to join. */
  before: GroupRow | undefined
  /** The group's count of missed jobs, as last reported to the worker. */
  missed = 0
  isConfirmed = false
  /** An operator has deleted the group. */
  isDeleted = false
  /** The root has taken back jobs that the member had already received. */
  hasLostJobs = false
  /** The member takes no more jobs, and leaves once it has settled those that it holds. */
  isRetiring = false
  renewedMs = 0
  /** This turn's settlements, by outcome and lease. The batcher reads the lists when the turn ends. */
  readonly #settled = new Map<string, LogIndex[]>()
  #settledEntry = noWait

  /** @param serial the membership's serial number at this server */
  constructor(
    private readonly operations: Pick<OperationBatcher<Operation>, 'add'>,
    readonly client: ClientState,
    readonly request: ConsumeRequest,
    readonly worker: Worker,
    readonly group: string,
    readonly serial: number,
  ) {
    this.capacity = request.capacity
  }

  resize(capacity: number): PendingEntry {
    if (capacity === this.capacity) return this.pending
    this.capacity = capacity
    return this.operations.add({ does: 'resize', group: this.group, member: this.serial, capacity })
  }

  /** Records the outcome of a job. Unknown job numbers are ignored. */
  settle(job: number, outcome: Outcome, error?: string): void {
    const held = this.jobs.get(job)
    if (held === undefined) return
    this.jobs.delete(job)
    this.report(
      held.lease,
      held.index,
      outcome,
      held.isLast && error !== undefined ? errorTextOf(error) : undefined,
    )
  }

  report(lease: string, index: LogIndex, outcome: Settlement, error?: string): void {
    if (this.#settledEntry.n !== Infinity) this.#settled.clear()
    const key = `${outcome} ${lease} ${error ?? ''}`
    if (this.#settled.get(key)?.push(index) !== undefined) return
    const indexes = [index]
    this.#settled.set(key, indexes)
    const { group, serial: member } = this
    this.#settledEntry = this.operations.add({
      does: 'settle',
      group,
      member,
      lease,
      outcome,
      error,
      indexes,
    })
  }
}
