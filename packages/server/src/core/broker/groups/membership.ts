/** One client's membership in one group, at the client's server: the jobs that it holds, and their outcomes. */
import type { LogIndex, Refusal, SessionRule } from '@jwp/protocol'
import type { Slice } from '../history/chunks.js'
import { noWait, type Journal } from '../persistent/journal.js'
import type { ClientState } from '../sessions/client-state.js'
import type { GroupRow, Operation, Outcome, Settlement } from './rows.js'

export interface Wish extends Pick<GroupRow, 'filter' | 'lifetime' | 'name'> {
  readonly capacity: number
  readonly maxAttempts?: number | undefined
  readonly backoffMs?: number | undefined
  /** Absent: its jobs never time out. */
  readonly leaseMs?: number | undefined
}

/** A protocol's side of a membership. It is called at the end of a turn. */
export interface Worker {
  /** Its membership is committed. */
  joined(): void
  /** @param slices one message each, with the job numbers from `first` on */
  take(slices: readonly Slice[], first: number, attempt: number): void
  /** The server has refused or ended the membership. */
  ended(why: Refusal): void
}

export class Membership {
  readonly jobs = new Map<number, { readonly lease: string; readonly index: LogIndex }>()
  /** The leases that were handed to the worker. */
  readonly handed = new Set<string>()
  lastJob = 0
  capacity: number
  /** Of its last `join`. */
  ticket = noWait
  /** The login's ACLs in that `join`. */
  rules: readonly SessionRule[] | undefined
  isConfirmed = false
  /** An operator has deleted its group. */
  isDeleted = false
  renewedMs = 0
  /** This turn's settlements, by outcome and lease. The journal reads the lists when the turn ends. */
  readonly #settled = new Map<string, LogIndex[]>()
  #settledTicket = noWait

  /** @param serial its number at this server */
  constructor(
    private readonly journal: Pick<Journal<Operation>, 'add'>,
    readonly client: ClientState,
    readonly wish: Wish,
    readonly worker: Worker,
    readonly group: string,
    readonly serial: number,
  ) {
    this.capacity = wish.capacity
  }

  resize(capacity: number): void {
    if (capacity === this.capacity) return
    this.capacity = capacity
    this.journal.add({ does: 'resize', group: this.group, member: this.serial, capacity })
  }

  /** Unknown numbers are ignored. */
  settle(job: number, outcome: Outcome): void {
    const held = this.jobs.get(job)
    if (held === undefined) return
    this.jobs.delete(job)
    this.report(held.lease, held.index, outcome)
  }

  report(lease: string, index: LogIndex, outcome: Settlement): void {
    if (this.#settledTicket.n !== Infinity) this.#settled.clear()
    const key = `${outcome} ${lease}`
    if (this.#settled.get(key)?.push(index) !== undefined) return
    const indexes = [index]
    this.#settled.set(key, indexes)
    const { group, serial: member } = this
    this.#settledTicket = this.journal.add({ does: 'settle', group, member, lease, outcome, indexes })
  }
}
