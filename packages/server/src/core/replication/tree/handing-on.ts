/**
 * A server that is being drained hands on what hangs below it. Its children go to its parent, which knows by then
 * that it is to send nobody back. A root has no parent: its children elect the next root, as if it had died, and it
 * joins that one itself. It keeps its log and its queue all the while, so nothing depends on the moment.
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

export interface HandingOnNeeds {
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

export class HandingOn {
  readonly #needs: HandingOnNeeds
  /** Since when this root could hand its tree on. */
  #readySinceMs: number | undefined

  constructor(needs: HandingOnNeeds) {
    this.#needs = needs
  }

  /** End of a turn of a server that is being drained. */
  advance(): void {
    const { role, children, deadpool, membership, merging, inSync } = this.#needs
    const isReady = role.isRoot && inSync.hasSuccessor && !merging.isMerging
    if (!isReady) this.#readySinceMs = undefined
    if (children.count === 0 || role.isOrphan) return
    if (isReady) this.#stepDownSoon()
    else if (!role.isRoot && membership.hasToldOfDraining) this.#sendAway(deadpool.path[0]?.address)
  }

  /** Best when all that has a place is committed: then nothing of it is cut. A busy root finds no such moment. */
  #stepDownSoon(): void {
    const { time, options, log, commit } = this.#needs
    this.#readySinceMs ??= time.nowMs
    const isPatient = time.nowMs < this.#readySinceMs + options.timing.leaveWaitMs
    if (commit.index < log.last && isPatient) return
    this.#readySinceMs = undefined
    this.#needs.outbox.report({ event: 'stepping-down' })
    // First: from here on it orders nothing, and says nothing more as a root.
    this.#needs.role.search()
    this.#sendAway(undefined)
    this.#needs.attachment.steppedDown()
  }

  #sendAway(to: Deadpool['path'][number]['address'] | undefined): void {
    const { children, links } = this.#needs
    const all = [...children.all()]
    for (const { link } of all) links.send(link, { type: 'LEAVE', to })
    for (const child of all) children.drop(child, 'handed on')
  }
}
