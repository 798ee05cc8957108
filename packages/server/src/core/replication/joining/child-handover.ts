/**
 * Moves the children of a draining server to its parent, once the parent knows of the drain and will not redirect them
 * back.
 *
 * A draining root steps down instead: its children elect a successor as if it had failed, and it joins the new root. It
 * keeps its log and queue throughout, so correctness does not depend on timing. A root also steps down this way if it
 * has stalled for so long that it may have been replaced.
 */
import type { Address } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { InSyncChildren } from '../commit/in-sync-children.js'
import type { LinkTable } from '../links/link-table.js'
import type { Log } from '../log/log.js'
import type { Forks } from '../pipeline/forks.js'
import type { Truncation } from '../pipeline/truncation.js'
import type { DiskWatch } from '../storage/disk-watch.js'
import type { Persistence } from '../storage/persistence.js'
import type { Child } from '../tree/child.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Attachment } from './attachment.js'
import type { Membership } from './membership.js'

export interface ChildHandoverNeeds extends Pick<Shared, 'options' | 'outbox' | 'time'> {
  readonly links: Pick<LinkTable, 'send'>
  readonly children: Pick<Children, 'all' | 'count' | 'drop'>
  readonly deadpool: Pick<Deadpool, 'path'>
  readonly commit: Pick<Commit, 'index' | 'rankedLength'>
  readonly persistence: Pick<Persistence, 'storedIndex'>
  readonly forks: Pick<Forks, 'isMerging'>
  readonly log: Pick<Log, 'last'>
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot' | 'search'>
  readonly inSync: Pick<InSyncChildren, 'hasSuccessor' | 'hasSuccessorAt'>
  readonly membership: Pick<Membership, 'hasToldOfDraining'>
  readonly diskWatch: Pick<DiskWatch, 'callsForHandover'>
  readonly truncation: Pick<Truncation, 'truncateTo'>
  readonly attachment: Pick<Attachment, 'steppedDown'>
}

export class ChildHandover {
  /** Since when this root has been able to step down. */
  #readySinceMs: number | undefined

  constructor(private readonly needs: ChildHandoverNeeds) {}

  /** Called at the end of each turn while draining. */
  advance(): void {
    const { role, children, deadpool, membership, forks, inSync } = this.needs
    const isReady = role.isRoot && inSync.hasSuccessor && !forks.isMerging
    if (!isReady) this.#readySinceMs = undefined
    if (children.count === 0 || role.isOrphan) return
    if (isReady) this.#stepDownSoon()
    else if (!role.isRoot && membership.hasToldOfDraining) this.#releaseChildren(deadpool.path[0]?.address)
  }

  /**
   * Steps down once the whole log is committed, so that nothing has to be truncated. A busy root may never reach that
   * state, so it waits for at most `leaveWaitMs`.
   */
  #stepDownSoon(): void {
    const { time, options, log, commit, diskWatch, inSync, persistence } = this.needs
    // A root with a stalled disk cannot commit, so do not wait for that. Step down once a successor has the whole log,
    // or has stored more of it than this server.
    if (diskWatch.callsForHandover) {
      if (inSync.hasSuccessorAt(Math.min(log.last, persistence.storedIndex + 1))) this.stepDown()
      return
    }
    this.#readySinceMs ??= time.nowMs
    const mayWait = time.nowMs < this.#readySinceMs + options.timing.leaveWaitMs
    if (commit.index < log.last && mayWait) return
    this.stepDown()
  }

  /**
   * Steps down because this root has stalled for so long that this child has disconnected, and may be becoming root.
   * Keeping the other children would create two diverging logs. Our uncommitted entries move back to the queue, so that
   * we do not win the election with a longer log.
   */
  yieldTo(child: Child, why: string): void {
    const { children, truncation, commit } = this.needs
    this.stepDown(() => {
      children.drop(child, why)
      truncation.truncateTo(commit.rankedLength)
    })
  }

  /** @param meanwhile runs after this server has stopped being root, and before it searches for a parent */
  stepDown(meanwhile?: () => void): void {
    this.#readySinceMs = undefined
    this.needs.outbox.report({ event: 'stepping-down' })
    // Change the role first, so that this server stops sequencing and sends nothing more as root.
    this.needs.role.search()
    meanwhile?.()
    this.#releaseChildren(undefined)
    this.needs.attachment.steppedDown()
  }

  #releaseChildren(to: Address | undefined): void {
    const { children, links } = this.needs
    const all = [...children.all()]
    for (const { link } of all) links.send(link, { type: 'LEAVE', to })
    for (const child of all) children.drop(child, 'moved to another parent')
  }
}
