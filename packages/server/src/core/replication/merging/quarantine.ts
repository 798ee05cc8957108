/**
 * Holds back what this server accepted under a log that shares no history with the cluster that it joins.
 *
 * That log lacked the cluster's accounts and ACLs. So nothing is sent to the parent until the cluster's log has been
 * applied here; then the broker checks the queued entries against them. A rejected entry becomes a no-op with the same
 * sequence number, which leaves no gap. The children are dropped first: each holds its own copies, and goes through its
 * own quarantine when it attaches again.
 */
import { asEpoch, asPublisherId, EntryRun, type Epoch, type Lineage } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import type { SnapshotInstall } from '../pipeline/snapshot-install.js'
import type { Uplink } from '../pipeline/uplink.js'
import type { Children } from '../tree/children.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import { hasCaughtUpWith } from './caught-up.js'
import type { EntryScreen, MergeHost } from './host.js'
import type { Origins } from './origins.js'

/**
 * This placeholder in the outbound queue records that the queued entries await the joined cluster's ACL check. It is
 * stored with them, and so survives a restart. It never enters the log, because its sequence number is 2 and no number
 * 1 exists. Its body is the first term of the cluster's log.
 */
const mark = { publisher: asPublisherId('quarantine'), n: 2, kind: 'barrier' } as const
const empty = new Uint8Array(0)

export interface QuarantineNeeds extends Pick<Shared, 'platform' | 'self' | 'time'> {
  readonly host: Pick<MergeHost, 'screening'>
  readonly children: Pick<Children, 'all' | 'drop'>
  readonly commit: Pick<Commit, 'applied'>
  readonly uplink: Pick<Uplink, 'resendAll'>
  readonly snapshotInstall: Pick<SnapshotInstall, 'isWaiting'>
  readonly origins: Pick<Origins, 'ageOf' | 'isOlder'>
  readonly log: Pick<Log, 'epochAt' | 'last'>
  readonly queue: Pick<OutboundQueue, 'all' | 'get' | 'replace' | 'take'>
}

export class Quarantine implements TreeListener {
  /**
   * Identifies the cluster that this server is joining, by the first term of its log. Undefined if no quarantine is in
   * progress.
   */
  #cluster: Epoch | undefined
  /**
   * The terms and length of the root's log when we attached, which we must catch up with. Undefined without a parent.
   */
  #awaited: Lineage | undefined
  #hasStartedEmpty = false

  constructor(private readonly needs: QuarantineNeeds) {}

  get isOn(): boolean {
    return this.#cluster !== undefined
  }

  /** Whether this server started with an empty log. If so, it knows no accounts or ACLs until it has caught up. */
  get hasStartedEmpty(): boolean {
    return this.#hasStartedEmpty
  }

  /** At startup: resumes a quarantine that was in progress before the restart. */
  restore(): void {
    const { queue, platform, log } = this.needs
    const stored = queue.get(mark.publisher, mark.n)
    this.#cluster = stored && asEpoch(platform.decodeUtf8(stored.body))
    this.#hasStartedEmpty = log.last === 0
  }

  /**
   * If the new parent's log shares no history with ours, holds back our queued entries until they can be checked
   * against its cluster's ACLs. Must run before our log is truncated.
   */
  parentFound({ answer }: ParentFound): void {
    const { queue, platform, children, host } = this.needs
    this.#awaited = answer.rootLineage
    const cluster = answer.rootLineage[0]?.[0]
    if (cluster === undefined || cluster === this.#cluster) return
    if (!this.isOn && !this.#isForeignTo(cluster, answer)) return
    this.#cluster = cluster
    queue.replace([EntryRun.of({ ...mark, body: platform.encodeUtf8(cluster) })])
    for (const child of [...children.all()]) children.drop(child, 'this server joins an unrelated cluster')
    host.screening.begin()
  }

  parentLost(): void {
    this.#awaited = undefined
  }

  /**
   * Stops holding back our queued entries, since a root has no parent from which to learn the joined cluster's ACLs. If
   * our log is still unrelated to that cluster's, the entries pass for now, and are checked when the two logs merge. If
   * it is already a prefix of the cluster's, no later check would happen. We then know only some of the ACLs, so all
   * doubtful entries are rejected.
   */
  becameRoot(): void {
    if (this.isOn) this.#end(this.needs.log.epochAt(1) === this.#cluster ? 'incomplete' : 'later')
  }

  tick(): void {
    if (!this.#hasCaughtUp()) return
    this.#end('complete')
    this.needs.uplink.resendAll()
  }

  nextDeadlineMs(): number | undefined {
    return this.#hasCaughtUp() ? this.needs.time.nowMs : undefined
  }

  /**
   * Whether our queued entries must be checked against this cluster's accounts and ACLs, because its log is unrelated
   * to ours. The check is skipped if our log is the older one and has accounts or ACLs itself.
   */
  #isForeignTo(cluster: Epoch, { hasRules, path, age }: ParentFound['answer']): boolean {
    const { log, origins, self, host } = this.needs
    const own = log.epochAt(1)
    if (own === undefined || own === cluster || hasRules === false) return false
    const root = { term: cluster, id: path.at(-1)?.id ?? self.id, age }
    return (
      origins.isOlder(root, { term: own, id: self.id, age: origins.ageOf(own) }) || !host.screening.hasRules()
    )
  }

  #hasCaughtUp(): boolean {
    if (this.#cluster === undefined || this.#awaited === undefined) return false
    const { snapshotInstall, host, commit, log } = this.needs
    return (
      !snapshotInstall.isWaiting &&
      !host.screening.isBusy &&
      hasCaughtUpWith(this.#awaited, commit.applied, log)
    )
  }

  #end(rules: Parameters<MergeHost['screening']['screen']>[1]): void {
    const { queue, host } = this.needs
    this.#cluster = undefined
    queue.take(mark.publisher, mark.n, 1)
    const runs = queue.all()
    const screen = host.screening.screen(runs, rules)
    for (const run of runs) {
      const screened = screenRun(run, screen)
      if (screened !== undefined) queue.replace(screened)
    }
    screen.end()
  }
}

/** Returns the runs that replace this run, or undefined if it is admitted unchanged. */
function screenRun(run: EntryRun, screen: EntryScreen): EntryRun[] | undefined {
  const parts: EntryRun[] = []
  let from = 0
  for (let k = 0; k < run.count; k++) {
    const entry = run.pendingAt(k)
    const body = screen.admit(entry)
    if (body === entry.body) continue
    if (k > from) parts.push(run.slice(from, k))
    from = k + 1
    const { publisher, n } = entry
    parts.push(
      EntryRun.of(body === undefined ? { publisher, n, kind: 'barrier', body: empty } : { ...entry, body }),
    )
  }
  if (from === 0) return undefined
  return from < run.count ? [...parts, run.slice(from)] : parts
}
