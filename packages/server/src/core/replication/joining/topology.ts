/** Sends the children a PATH message whenever their ancestors or the root's possible successors change. */
import { type Ancestor } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { InSyncChildren } from '../commit/in-sync-children.js'
import type { LinkTable } from '../links/link-table.js'
import type { ClockChoice } from '../time/clock-choice.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { TreeListener } from '../tree/tree-listener.js'
import type { JoiningHost } from './host.js'
import type { StrictJoining } from './strict-joining.js'

export interface TopologyNeeds extends Pick<Shared, 'self'> {
  readonly host: Pick<JoiningHost, 'stamps'>
  readonly links: Pick<LinkTable, 'send'>
  readonly children: Pick<Children, 'all'>
  readonly deadpool: Pick<Deadpool, 'heirs' | 'path'>
  readonly inSync: Pick<InSyncChildren, 'heirs'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly terms: Pick<Terms, 'highest'>
  readonly clocks: Pick<ClockChoice, 'known'>
  readonly strict?: Pick<StrictJoining, 'standing'> | undefined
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
    const { role, deadpool, inSync } = this.needs
    return role.isRoot ? inSync.heirs() : deadpool.heirs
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
