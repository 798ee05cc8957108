/**
 * The feature levels (`levels.ts` in `protocol`) that this tree's servers support, which decide who may join it.
 * Reports carry them up, and the root's aggregate comes down. A server's highest level is `speaks` on the wire.
 */
import { levelsOf, levelsTogether, newestLevel, whyApart, type TreeLevels } from '@jwp/protocol'
import type { ClusterLevel } from './cluster-level.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ChildJoined, ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { Shared } from '../../base/shared.js'

export interface SupportedLevelsNeeds extends Pick<Shared, 'options' | 'self'> {
  readonly role: Pick<RoleKeeper, 'now' | 'isOrphan'>
  readonly children: Pick<Children, 'all' | 'subtreeOf'>
  readonly clusterLevel: Pick<ClusterLevel, 'now' | 'saw'>
}

export class SupportedLevels implements TreeListener {
  /** The whole tree's levels, as reported by the parent. */
  #above: TreeLevels | undefined

  constructor(private readonly needs: SupportedLevelsNeeds) {}

  /** The highest level that this software supports. */
  get newest(): number {
    return this.needs.options.newestLevel ?? newestLevel
  }

  /** The feature levels of this server alone. */
  own(): TreeLevels {
    const { self, clusterLevel } = this.needs
    return levelsOf(self.address.name, { log: clusterLevel.now, speaks: this.newest })
  }

  /** The feature levels of this server's subtree. */
  below(): TreeLevels {
    const { children, clusterLevel } = this.needs
    const branches = [...children.all()].map((child) => children.subtreeOf(child).levels)
    return levelsTogether(clusterLevel.now, [this.own(), ...branches])
  }

  /** The feature levels of the whole tree, as far as known here. */
  whole(): TreeLevels {
    const { role, clusterLevel } = this.needs
    const below = this.below()
    if (role.now.name !== 'child' || this.#above === undefined) return below
    return levelsTogether(clusterLevel.now, [this.#above, below])
  }

  childJoined({ child }: ChildJoined): void {
    this.heardOf(this.needs.children.subtreeOf(child).levels)
  }

  parentFound({ answer: { levels, path } }: ParentFound): void {
    this.learned(path[0]?.address.name ?? '', levels)
  }

  /** Records the tree's feature levels, as reported by the parent. */
  learned(parent: string, levels: TreeLevels): void {
    this.#above = levelsOf(parent, levels)
    this.heardOf(this.#above)
  }

  /**
   * Records the feature levels that a neighbour reports. The level of its log is capped at what this server supports,
   * because as root this server would raise its own log to that level.
   */
  heardOf({ log }: TreeLevels): void {
    this.needs.clusterLevel.saw(Math.min(log, this.newest))
  }

  /**
   * Why that server or its tree cannot share a tree with us; undefined if it can. An orphan's descendants do not count:
   * any that cannot read the log are rejected when it arrives.
   */
  whyNotWith(name: string, levels: TreeLevels): string | undefined {
    const { role } = this.needs
    return whyApart(role.isOrphan ? this.own() : this.whole(), levelsOf(name, levels))
  }
}
