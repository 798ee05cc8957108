/**
 * Which levels (`levels.ts`) the servers of this tree speak: reports tell it upwards, and the root's answer comes down.
 * It decides who can be in one tree.
 */
import { levelsOf, levelsTogether, newestLevel, whyApart, type TreeLevels } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { NetworkLevel } from '../log/network-level.js'
import type { Self } from '../../self.js'
import type { Children } from './children.js'
import type { RoleKeeper } from './role.js'
import type { ChildJoined, ParentFound, TreeListener } from './tree-listener.js'

export interface SpokenLevelsNeeds {
  readonly self: Pick<Self, 'address'>
  readonly options: Pick<ServerOptions, 'newestLevel'>
  readonly role: Pick<RoleKeeper, 'now' | 'isOrphan'>
  readonly children: Pick<Children, 'all' | 'subtreeOf'>
  readonly networkLevel: Pick<NetworkLevel, 'now' | 'saw'>
}

export class SpokenLevels implements TreeListener {
  readonly #needs: SpokenLevelsNeeds
  /** Of the whole tree, as the parent has said. */
  #above: TreeLevels | undefined
  #oldest = Infinity

  constructor(needs: SpokenLevelsNeeds) {
    this.#needs = needs
  }

  /** The newest that this software speaks. */
  get newest(): number {
    return this.#needs.options.newestLevel ?? newestLevel
  }

  /** The lowest level spoken by any server that this cluster is known to have had. It never rises. */
  get oldest(): number {
    return Math.min(this.#oldest, this.newest)
  }

  /** The cluster has, or had, a server that speaks no level above this one. */
  hadServerAt(level: number): void {
    this.#oldest = Math.min(this.#oldest, level)
  }

  /** Of this server alone. */
  own(): TreeLevels {
    const { self, networkLevel } = this.#needs
    return this.#withOldest(levelsOf(self.address.name, { log: networkLevel.now, speaks: this.newest }))
  }

  /** Of this server and all below it. */
  below(): TreeLevels {
    const { children, networkLevel } = this.#needs
    const branches = [...children.all()].map((child) => children.subtreeOf(child).levels)
    return this.#withOldest(levelsTogether(networkLevel.now, [this.own(), ...branches]))
  }

  /** Of the whole tree, as far as it is known here. */
  whole(): TreeLevels {
    const { role, networkLevel } = this.#needs
    const below = this.below()
    if (role.now.name !== 'child' || this.#above === undefined) return below
    return this.#withOldest(levelsTogether(networkLevel.now, [this.#above, below]))
  }

  #withOldest(levels: TreeLevels): TreeLevels {
    const { oldest } = this
    return Math.max(oldest, levels.log) < levels.speaks ? { ...levels, oldest } : levels
  }

  childJoined({ child }: ChildJoined): void {
    this.heardOf(this.#needs.children.subtreeOf(child).levels)
  }

  parentFound({ answer: { levels, path } }: ParentFound): void {
    this.learned(path[0]?.address.name ?? '', levels)
  }

  /** From the parent. */
  learned(parent: string, levels: TreeLevels | undefined): void {
    this.#above = levelsOf(parent, levels)
    this.heardOf(this.#above)
  }

  /** Of a neighbour's log. Never more than we speak: as a root we would write that into our own. */
  heardOf({ log, speaks, oldest = speaks }: TreeLevels): void {
    this.hadServerAt(oldest)
    this.#needs.networkLevel.saw(Math.min(log, this.newest))
  }

  /**
   * Why this server, or the tree that it brings, cannot be in one tree with us, in words; undefined: it can. Servers
   * below an orphan do not count: those who cannot follow it are told so when the log comes.
   */
  whyNotWith(name: string, levels: TreeLevels | undefined): string | undefined {
    const { role } = this.#needs
    return whyApart(role.isOrphan ? this.own() : this.whole(), levelsOf(name, levels))
  }
}
