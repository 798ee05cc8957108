/**
 * The interface through which replication calls the layer above it. Replication knows entries and their publishers, but
 * not what they mean. Each folder declares its own part.
 */
import type { LinkId } from '@jwp/protocol'
import type { DispatchHost } from './dispatch/host.js'
import type { JoiningHost } from './joining/host.js'
import type { LinkOwner } from './links/link-owner.js'
import type { LogFollower } from './log/log-follower.js'
import type { LogProjection } from './log/log-projection.js'
import type { MergeHost } from './merging/host.js'
import type { PipelineHost } from './pipeline/host.js'
import type { StorageHost } from './storage/host.js'
import type { TreeListener } from './tree/tree-listener.js'

export type { EntryScreen, MessageScreen, MissingRevocations } from './merging/host.js'
export type { OldEntries } from './pipeline/host.js'

export type ReplicationHost = StorageHost &
  PipelineHost &
  JoiningHost &
  MergeHost &
  DispatchHost &
  AssemblyHost

interface AssemblyHost {
  readonly messages: { linkGone(link: LinkId): void }
  readonly linkOwners: Readonly<Record<'offer' | 'capacity-request' | 'refuge', LinkOwner>>
  /**
   * Listeners for tree changes: `first` runs before replication reacts, `beforeLog` before log replication resumes, and
   * `afterLog` afterwards.
   */
  readonly treeListeners: Readonly<Record<'beforeLog' | 'afterLog', readonly TreeListener[]>> & {
    readonly first: TreeListener
  }
  readonly logFollower: LogFollower
  /** All projections, including replication's own, in the order in which they are applied. */
  readonly projections: readonly LogProjection[]
}
