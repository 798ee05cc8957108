/** Sends the children a PATH message whenever their ancestors or the root's possible successors change. */
import type { Ancestor } from '@jwp/protocol'
import type { TreeListener } from '../tree/tree-listener.js'
import type { TreeParts } from '../parts.js'
import type { StrictMode } from '../strict/strict-mode.js'

export interface TopologyNeeds extends TreeParts {
  readonly strict?: Pick<StrictMode, 'standing'> | undefined
  /** If this server is root, the children that may succeed it, in order. */
  readonly ownHeirs: () => readonly Ancestor[]
}

export class Topology implements TreeListener {
  constructor(private readonly needs: TopologyNeeds) {}

  /** From a child's point of view: this server first, the root last. */
  pathBelow(): readonly Ancestor[] {
    const { self, deadpool } = this.needs
    return [{ id: self.id, address: self.address }, ...deadpool.path]
  }

  /** The servers that may replace this tree's root, in order of succession. */
  heirs(): readonly Ancestor[] {
    const { role, deadpool, ownHeirs } = this.needs
    return role.isRoot ? ownHeirs() : deadpool.heirs
  }

  parentFound(): void {
    this.announce()
  }

  becameRoot(): void {
    this.announce()
  }

  announce(): void {
    const { children, links, terms, clocks, host, strict } = this.needs
    for (const { link } of children.all()) {
      links.send(link, {
        type: 'PATH',
        path: this.pathBelow(),
        succession: this.heirs(),
        epochNumber: terms.highest,
        ...host.stamps.stampForChildren(),
        clock: clocks.known,
        ...(strict && { strict: strict.standing }),
      })
    }
  }
}
