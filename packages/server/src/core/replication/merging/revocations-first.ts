/**
 * Keeps a revoked right revoked for the messages that a merge logs again.
 *
 * The outbound queue is resent publisher by publisher, and a change that the log has dropped is not in it at all. So a
 * message could be logged before the revocation that preceded it. Instead, nothing is sent to the parent until the new
 * log has been applied here, since it may contain or supersede the revocation. Copies of what it lacks then go first.
 * So does the list of jobs that this side has finished, or the root would assign their messages again.
 *
 * Before that, no-ops replace the messages that either side has purged, and those of users whom the other side had
 * already banned or deleted.
 */
import {
  pendingRuns,
  type EntryRun,
  type Lineage,
  type LogIndex,
  type LogRun,
  type PendingEntry,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import type { SnapshotInstall } from '../pipeline/snapshot-install.js'
import type { Uplink } from '../pipeline/uplink.js'
import type { OwnEntries } from '../publishers/own-entries.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import { hasCaughtUpWith } from './caught-up.js'
import type { MergeHost, MessageScreen, MissingRevocations } from './host.js'
import type { Quarantine } from './quarantine.js'

/** The most truncations whose revocations are remembered, if the server never catches up between them. */
const maxRecords = 8

export interface RevocationsFirstNeeds extends Pick<Shared, 'time'> {
  readonly host: Pick<MergeHost, 'finishedJobs' | 'mergeScreen' | 'tables'>
  readonly commit: Pick<Commit, 'applied'>
  readonly ownEntries: Pick<OwnEntries, 'apart'>
  readonly uplink: Pick<Uplink, 'publishFirst' | 'resendAll'>
  readonly snapshotInstall: Pick<SnapshotInstall, 'isWaiting'>
  readonly quarantine: Pick<Quarantine, 'isOn'>
  readonly log: Log
  readonly queue: Pick<OutboundQueue, 'all' | 'has' | 'replace'>
  readonly role: Pick<RoleKeeper, 'isOrphan'>
}

/** The entries that merges have removed after `common`, with their old timestamps. */
interface Branch {
  readonly common: LogIndex
  readonly runs: LogRun[]
  readonly ownScreen: MessageScreen | undefined
}

export class RevocationsFirst implements TreeListener {
  /** A server that keeps its parent in a merge leaves the copies to that parent, but may lose it before they are sent. */
  #records: MissingRevocations[] = []
  /** The root's log when we attached, while our entries wait. */
  #awaited: Lineage | undefined
  /** Like the records, this stays while our parent may have yet to screen its own copies. */
  #branch: Branch | undefined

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

  /** Call before the applied entries after `end` are truncated, or replaced by a snapshot. */
  remember(end: LogIndex): void {
    const { host, quarantine } = this.needs
    // An unrelated log has no say in the cluster's rights.
    if (quarantine.isOn) return
    this.#forgetLogged()
    const record = host.tables.revocations()
    if (record !== undefined) this.#records = [...this.#records, record].slice(-maxRecords)
    const { common = end, runs = [] } = this.#branch ?? {}
    this.#branch = { common: Math.min(common, end), runs, ownScreen: host.mergeScreen.ofOwnSide(end) }
  }

  requeued(removed: readonly LogRun[]): void {
    if (this.#branch === undefined) return
    const { runs, ownScreen } = this.#branch
    for (const run of removed) {
      runs.push(run)
      if (ownScreen !== undefined) this.#screen(run, ownScreen, run.firstTimestamp)
    }
  }

  /** Must run after our log is truncated. */
  parentFound({ answer }: ParentFound): void {
    if (this.needs.quarantine.isOn) this.#records = []
    else if (!this.needs.snapshotInstall.isWaiting) this.#forgetLogged()
    const { users = 0, messages = 0 } = answer.revoked ?? {}
    if (this.needs.quarantine.isOn || Math.max(users, messages) <= (this.#branch?.common ?? 0))
      this.#branch = undefined
    const hasCopies = this.needs.host.finishedJobs.isPending() || this.#records.length > 0
    this.#awaited = hasCopies || this.#branch !== undefined ? answer.rootLineage : undefined
  }

  parentLost(): void {
    this.#awaited = undefined
  }

  /** If a merge was cut short, this server logs its queue itself. Must run after the sequencer has listed that queue. */
  becameRoot(): void {
    this.#screenBranch()
    this.#publishCopies()
  }

  tick(): void {
    const { uplink, time } = this.needs
    if (this.nextDeadlineMs() === time.nowMs) {
      if (this.#screenBranch()) uplink.resendAll()
      this.#publishCopies()
    } else if (this.#branch !== undefined && this.#isLoggedAgain(this.#branch)) this.#branch = undefined
  }

  nextDeadlineMs(): number | undefined {
    const { host, time } = this.needs
    return this.#hasCaughtUp() ? Math.max(time.nowMs, host.finishedJobs.readyAtMs) : undefined
  }

  #publishCopies(): void {
    const { host, ownEntries, uplink } = this.needs
    this.#awaited = undefined
    // The records stay until the copies are logged, since another parent would get the queue in its usual order.
    this.#forgetLogged()
    const copies = [...this.#records.flatMap((missing) => missing()), ...host.finishedJobs.entries()]
    if (copies.length > 0) uplink.publishFirst(ownEntries.apart(copies))
  }

  #isLoggedAgain({ runs }: Branch): boolean {
    const { queue, role } = this.needs
    if (this.isWaiting || role.isOrphan) return false
    return !runs.some(({ publisher, lastN }) => queue.has(publisher, lastN))
  }

  /** @returns whether the queue may have changed */
  #screenBranch(): boolean {
    const { host, queue } = this.needs
    const { common, runs = [] } = this.#branch ?? {}
    this.#branch = undefined
    const screen = common === undefined ? undefined : host.mergeScreen.ofOtherSide(common, runs)
    if (screen === undefined) return false
    const recent = queue.all().filter(({ hadPlace }) => !hadPlace)
    for (const run of runs) this.#screen(run, screen, run.firstTimestamp)
    for (const run of recent) this.#screen(run, screen, Infinity)
    return true
  }

  #screen(run: EntryRun, screen: MessageScreen, firstTimestamp: number): void {
    const { queue } = this.needs
    const replacements: PendingEntry[] = []
    for (let k = 0; run.kind === 'activity' && k < run.count; k++) {
      const message = run.pendingAt(k)
      const entry = screen(message, firstTimestamp + k)
      if (entry !== message && queue.has(entry.publisher, entry.n)) replacements.push(entry)
    }
    queue.replace(pendingRuns(replacements))
  }

  #hasCaughtUp(): boolean {
    if (this.#awaited === undefined || this.needs.snapshotInstall.isWaiting) return false
    return hasCaughtUpWith(this.#awaited, this.needs.commit.applied, this.needs.log)
  }

  #forgetLogged(): void {
    this.#records = this.#records.filter((missing) => missing().length > 0)
  }
}
