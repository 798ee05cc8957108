/**
 * Safety net for feature levels: no server is sent entries that it cannot read. A child that joined just as the level
 * rose is rejected with an error. A too-old parent, found while a level change was in flight, is abandoned.
 */
import {
  levelNeededBy,
  levelsOf,
  newestLevel,
  serverProtocolVersions,
  whyTooOld,
  type EntryRun,
  type LinkId,
  type LogRun,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { LinkTable } from '../links/link-table.js'
import type { Children } from '../tree/children.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { ClusterLevel } from './cluster-level.js'

export interface LevelGuardNeeds extends Pick<Shared, 'platform'> {
  readonly links: Pick<LinkTable, 'send'>
  readonly children: Pick<Children, 'drop' | 'get'>
  readonly clusterLevel: Pick<ClusterLevel, 'saw'>
  readonly attachment: { leaveParent(why: string): void }
}

export class LevelGuard implements TreeListener {
  #parent = { name: '', speaks: newestLevel }

  constructor(private readonly needs: LevelGuardNeeds) {}

  parentFound({ answer: { path, speaks } }: ParentFound): void {
    this.#parent = { name: path[0]?.address.name ?? '', speaks }
  }

  /** Whether the parent's software is new enough to read these entries. If not, this server detaches from it. */
  parentCanRead(runs: readonly EntryRun[]): boolean {
    const { clusterLevel, attachment, platform } = this.needs
    const { name, speaks } = this.#parent
    if (speaks >= newestLevel) return true
    const needed = levelNeededBy(runs, platform)
    if (needed <= speaks) return true
    // The parent is too old to read these entries, but they already have sequence numbers and cannot be withdrawn.
    // Record the feature level that they need, so that this server next joins only a tree that can read them.
    clusterLevel.saw(needed)
    attachment.leaveParent(whyTooOld(needed, levelsOf(name, { log: needed, speaks })))
    return false
  }

  /** Whether the child's software is new enough to read these entries. If not, the child is disconnected. */
  childCanRead(link: LinkId, runs: readonly LogRun[]): boolean {
    const { children, links, clusterLevel, platform } = this.needs
    const child = children.get(link)
    if (child === undefined || child.speaks >= newestLevel) return true
    const needed = levelNeededBy(runs, platform)
    if (needed <= child.speaks) return true
    // Record the level now instead of when these entries are applied, so that the child's next join is rejected.
    // Otherwise a root would keep readmitting the child, and those joins could keep it from ever applying the entries.
    clusterLevel.saw(needed)
    const info = whyTooOld(needed, levelsOf(child.address.name, { log: needed, speaks: child.speaks }))
    links.send(link, { type: 'AUTHENTICATION_FAIL', info, versions: serverProtocolVersions })
    children.drop(child, info)
    return false
  }
}
