/**
 * Keeps a revoked right revoked for the messages that a merge logs again.
 *
 * The outbound queue is resent publisher by publisher, and a change that the log has dropped is not in it at all. So a
 * message could be logged before the revocation that preceded it. Instead, nothing is sent to the parent until the new
 * log has been applied here, since it may contain or supersede the revocation. Copies of what it lacks then go first.
 * So does the list of jobs that this side has finished, or the root would assign their messages again.
 */
import type { EntryRun, Lineage } from '@jwp/protocol'
import { hasCaughtUpWith } from './caught-up.js'
import type { MissingRevocations } from '../host.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { LogParts } from './parts.js'

/** The most truncations whose revocations are remembered, if the server never catches up between them. */
const maxRecords = 8

export interface RevocationsFirstNeeds extends Pick<
  LogParts,
  'commit' | 'host' | 'log' | 'ownEntries' | 'queue' | 'time'
> {
  readonly quarantine: { readonly isOn: boolean }
  readonly isSnapshotDue: () => boolean
  /** Queues these entries, to be logged before all others. */
  readonly publishFirst: (runs: readonly EntryRun[]) => void
}

export class RevocationsFirst implements TreeListener {
  /** A server that keeps its parent in a merge leaves the copies to that parent, but may lose it before they are sent. */
  #records: MissingRevocations[] = []
  /** The root's log when we attached, while our entries wait. */
  #awaited: Lineage | undefined

  constructor(private readonly needs: RevocationsFirstNeeds) {}

  get isWaiting(): boolean {
    return this.#awaited !== undefined
  }

  /** At startup. If a merge was in progress, the changes that it has undone are in the stored queue. */
  restore(): void {
    const { host, quarantine, queue } = this.needs
    const record = quarantine.isOn ? undefined : host.tables.revocationsAmong(queue.all())
    if (record !== undefined) this.#records = [record]
  }

  /** Call before applied entries are truncated, or replaced by a snapshot. */
  remember(): void {
    const { host, quarantine } = this.needs
    // An unrelated log has no say in the cluster's rights.
    if (quarantine.isOn) return
    this.#forgetLogged()
    const record = host.tables.revocations()
    if (record !== undefined) this.#records = [...this.#records, record].slice(-maxRecords)
  }

  /** Must run after our log is truncated. */
  parentFound({ answer }: ParentFound): void {
    if (this.needs.quarantine.isOn) this.#records = []
    else if (!this.needs.isSnapshotDue()) this.#forgetLogged()
    const hasCopies = this.needs.host.finishedJobs.isPending() || this.#records.length > 0
    this.#awaited = hasCopies ? answer.rootLineage : undefined
  }

  parentLost(): void {
    this.#awaited = undefined
  }

  /** If a merge was cut short, this server logs its queue itself. Must run after the sequencer has listed that queue. */
  becameRoot(): void {
    this.#publishCopies()
  }

  tick(): void {
    if (this.nextDeadlineMs() === this.needs.time.nowMs) this.#publishCopies()
  }

  nextDeadlineMs(): number | undefined {
    const { host, time } = this.needs
    return this.#hasCaughtUp() ? Math.max(time.nowMs, host.finishedJobs.readyAtMs) : undefined
  }

  #publishCopies(): void {
    const { host, ownEntries, publishFirst } = this.needs
    this.#awaited = undefined
    // The records stay until the copies are logged, since another parent would get the queue in its usual order.
    this.#forgetLogged()
    const copies = [...this.#records.flatMap((missing) => missing()), ...host.finishedJobs.entries()]
    if (copies.length > 0) publishFirst(ownEntries.apart(copies))
  }

  #hasCaughtUp(): boolean {
    if (this.#awaited === undefined || this.needs.isSnapshotDue()) return false
    return hasCaughtUpWith(this.#awaited, this.needs)
  }

  #forgetLogged(): void {
    this.#records = this.#records.filter((missing) => missing().length > 0)
  }
}
