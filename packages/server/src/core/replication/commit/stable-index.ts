/**
 * The stable index: every server in the tree has applied the log up to it. Each server reports its subtree's lowest
 * applied index, and the root broadcasts the minimum. Detached servers do not count; otherwise one dead server would
 * pin the log forever. On the wire, this index is called `everywhere`.
 */
import type { LinkId, LogIndex } from '@jwp/protocol'
import type { LogFollower } from '../log/log-follower.js'
import type { Child } from '../tree/child.js'
import type { ChildJoined, ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { Commit } from './commit.js'

export interface StableIndexNeeds {
  readonly commit: Pick<Commit, 'applied'>
  /** Up to this index, our applied entries are known to match the tree's. */
  readonly snapshotInstall: { readonly agreedUpTo: LogIndex }
  readonly host: { readonly publishers: { stable(index: LogIndex): void } }
}

export class StableIndex implements TreeListener, LogFollower {
  #index: LogIndex = 0
  /** The applied index of each child's subtree. */
  readonly #applied = new Map<LinkId, LogIndex>()

  constructor(private readonly needs: StableIndexNeeds) {}

  /** The log index that every server in the tree has applied. It may decrease when a new server attaches. */
  get index(): LogIndex {
    return this.#index
  }

  childJoined({ child }: ChildJoined): void {
    this.#applied.set(child.link, 0)
  }

  childLost({ link }: Child): void {
    this.#applied.delete(link)
  }

  parentFound({ answer }: ParentFound): void {
    this.moveTo(answer.everywhere)
  }

  /** Indexes after `end` will hold different entries, which not every server has. */
  truncateTo(end: LogIndex): void {
    this.#index = Math.min(this.#index, end)
  }

  restartAt(): void {
    // Nothing to do: after a snapshot, the parent reports how far all servers have applied the log.
  }

  reported(link: LinkId, applied: LogIndex): void {
    if (this.#applied.has(link)) this.#applied.set(link, applied)
  }

  appliedBy(link: LinkId): LogIndex | undefined {
    return this.#applied.get(link)
  }

  moveTo(index: LogIndex): void {
    if (index === this.#index) return
    this.#index = index
    this.needs.host.publishers.stable(index)
  }

  /** The lowest applied index in our subtree. */
  appliedBelow(): LogIndex {
    const { commit, snapshotInstall } = this.needs
    let applied = Math.min(commit.applied, snapshotInstall.agreedUpTo)
    for (const below of this.#applied.values()) applied = Math.min(applied, below)
    return applied
  }
}
