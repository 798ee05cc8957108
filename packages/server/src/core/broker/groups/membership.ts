/** One client's membership in one group, at the client's server: the jobs that it holds, and their outcomes. */
import type { LogIndex, Refusal, SessionRule } from '@jwp/protocol'
import { errorTextOf } from '@jwp/protocol/internal'
import type { Slice } from '../history/storage/chunks.js'
import { noWait, type OperationBatcher, type PendingEntry } from '../mqtt-sessions/operation-batcher.js'
import type { ClientState } from '../common/client-state.js'
import type { GroupRow, Operation, Settlement } from './rows.js'
import type { ConsumeRequest, Outcome } from '../common/commands.js'

/** A protocol's side of a membership. It is called at the end of a turn. */
export interface Worker {
  /** Its membership is committed. */
  joined(): void
  /** @param slices one message each, with the job numbers from `first` on */
  take(slices: readonly Slice[], first: number, attempt: number, lease: string): void
  /** The group has missed jobs, or more of them. @param before the group when the member asked to join */
  missed(row: GroupRow, before: GroupRow | undefined): void
  /** The server has refused or ended the membership. */
  ended(why: Refusal): void
  /** It has left after `Members.retire`. */
  retired?(): void
}

interface HeldJob {
  readonly lease: string
  readonly index: LogIndex
  /** It is the job's last attempt. Only then is its error logged. */
  readonly isLast: boolean
}

export class Membership {
  readonly jobs = new Map<number, HeldJob>()
  /** The leases that were handed to the worker. */
  readonly handed = new Set<string>()
  lastJob = 0
  capacity: number
  /** Of its last `join`, or of a later retirement or reinstatement. */
  pending = noWait
  /** The login's ACLs in its last `join`. */
  rules: readonly SessionRule[] | undefined
  /** Its name in the table, if it can resume. */
  consumer: string | undefined
  /** The group when it asked to join. */
  before: GroupRow | undefined
  /** The group's count of missed jobs that the worker knows. */
  missed = 0
  isConfirmed = false
  /** An operator has deleted its group. */
  isDeleted = false
  /** It takes no more jobs, and leaves once it has settled those that it holds. */
  isRetiring = false
  renewedMs = 0
  /** This turn's settlements, by outcome and lease. The batcher reads the lists when the turn ends. */
  readonly #settled = new Map<string, LogIndex[]>()
  #settledEntry = noWait

  /** @param serial its number at this server */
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

  /** Unknown numbers are ignored. */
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
