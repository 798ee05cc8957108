/**
 * Notifies components of changes in this server's role and children. Listeners are called in the order of one list, and
 * each updates only its own state.
 */
import type { LinkId, LogIndex, ServerMessageOf } from '@jwp/protocol'
import type { Child } from './child.js'

export interface ParentFound {
  readonly link: LinkId
  readonly answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>
  /** End of the common prefix of our log and the root's. */
  readonly common: LogIndex
}

export interface ChildJoined {
  readonly child: Child
  /** End of the common prefix of the child's log and ours. */
  readonly common: LogIndex
  /** The child must be sent a snapshot, because one of the two servers has dropped entries beyond the common prefix. */
  readonly needsSnapshot: boolean
  /** The options that the child was started with, as far as they must match. */
  readonly settings?: ServerMessageOf<'AUTHENTICATE'>['settings']
}

export interface BecameRoot {
  /** It is certain that no other server of the tree is left. */
  readonly isCertainlyAlone: boolean
}

export interface TreeListener {
  /** This server has attached to a parent, either after having none or as a root that merges into another tree. */
  parentFound?(found: ParentFound): void
  parentLost?(): void
  /** This server has become root, and has appended the empty entry that begins its term. */
  becameRoot?(how: BecameRoot): void
  childJoined?(joined: ChildJoined): void
  childLost?(child: Child): void
}

export class TreeListeners implements Required<TreeListener> {
  /** @param ordered evaluated lazily, so that the listeners can be constructed after this object */
  constructor(private readonly ordered: () => readonly TreeListener[]) {}

  parentFound(found: ParentFound): void {
    for (const listener of this.ordered()) listener.parentFound?.(found)
  }

  parentLost(): void {
    for (const listener of this.ordered()) listener.parentLost?.()
  }

  becameRoot(how: BecameRoot): void {
    for (const listener of this.ordered()) listener.becameRoot?.(how)
  }

  childJoined(joined: ChildJoined): void {
    for (const listener of this.ordered()) listener.childJoined?.(joined)
  }

  childLost(child: Child): void {
    for (const listener of this.ordered()) listener.childLost?.(child)
  }
}
