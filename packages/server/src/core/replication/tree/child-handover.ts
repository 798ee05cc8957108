/**
 * Hands over the children of a draining server. They move to its parent, once that knows not to redirect them back. A
 * draining root steps down: its children elect a successor as if it had failed, and it joins the new root. It keeps its
 * log and queue throughout, so correctness does not depend on timing.
 */
import type { Commit } from '../log/commit.js'
import type { InSyncChildren } from '../log/in-sync-children.js'
import type { Log } from '../log/log.js'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { TurnTime } from '../../turn-time.js'
import type { Attachment } from './attachment.js'
import type { Children } from './children.js'
import type { Deadpool } from './deadpool.js'
import type { LinkTable } from './link-table.js'
import type { Membership } from './membership.js'
import type { Merging } from './merging.js'
import type { RoleKeeper } from './role.js'

export interface ChildHandoverNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'timing'>
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot' | 'search'>
  readonly children: Pick<Children, 'all' | 'count' | 'drop'>
  readonly deadpool: Pick<Deadpool, 'path'>
  readonly links: Pick<LinkTable, 'send'>
  readonly inSync: Pick<InSyncChildren, 'hasSuccessor'>
  readonly log: Pick<Log, 'last'>
  readonly commit: Pick<Commit, 'index'>
  readonly membership: Pick<Membership, 'hasToldOfDraining'>
  readonly merging: Pick<Merging, 'isMerging'>
  readonly attachment: Pick<Attachment, 'steppedDown'>
  readonly outbox: Pick<Outbox, 'report'>
}

export class ChildHandover {
  readonly #needs: ChildHandoverNeeds
  /** Since when this root has been able to step down. */
  #readySinceMs: number | undefined

  constructor(needs: ChildHandoverNeeds) {
    this.#needs = needs
  }

  /** Called at the end of each turn while draining. */
  advance(): void {
    const { role, children, deadpool, membership, merging, inSync } = this.#needs
    const isReady = role.isRoot && inSync.hasSuccessor && !merging.isMerging
    if (!isReady) this.#readySinceMs = undefined
    if (children.count === 0 || role.isOrphan) return
    if (isReady) this.#stepDownSoon()
    else if (!role.isRoot && membership.hasToldOfDraining) this.#releaseChildren(deadpool.path[0]?.address)
  }

  /** Prefers a fully committed log, so that nothing is truncated. A busy root may never have one. */
  #stepDownSoon(): void {
    const { time, options, log, commit } = this.#needs
    this.#readySinceMs ??= time.nowMs
    const mayWait = time.nowMs < this.#readySinceMs + options.timing.leaveWaitMs
    if (commit.index < log.last && mayWait) return
    this.#readySinceMs = undefined
    this.#needs.outbox.report({ event: 'stepping-down' })
    // First, so that it stops sequencing and sends nothing more as root.
    this.#needs.role.search()
    this.#releaseChildren(undefined)
    this.#needs.attachment.steppedDown()
  }

  #releaseChildren(to: Deadpool['path'][number]['address'] | undefined): void {
    const { children, links } = this.#needs
    const all = [...children.all()]
    for (const { link } of all) links.send(link, { type: 'LEAVE', to })
    for (const child of all) children.drop(child, 'handed on')
  }
}
