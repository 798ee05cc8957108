/** The components that most of replication builds on. */
import type { ClockChoice } from './time/clock-choice.js'
import type { Commit } from './commit/commit.js'
import type { LogFollower } from './log/log-follower.js'
import type { LogProjections } from './log/log-projection.js'
import type { Log } from './log/log.js'
import type { ClusterLevel } from './levels/cluster-level.js'
import type { OutboundQueue } from './log/outbound-queue.js'
import type { StabilityDemand } from './commit/stability-demand.js'
import type { StableIndex } from './commit/stable-index.js'
import type { WallClock } from './time/wall-clock.js'
import type { Children } from './tree/children.js'
import type { Deadpool } from './tree/deadpool.js'
import type { LinkTable } from './links/link-table.js'
import type { LostServers } from './tree/lost-servers.js'
import type { Origins } from './merging/origins.js'
import type { RetryBudget } from './links/retry-budget.js'
import type { RoleKeeper } from './tree/role.js'
import type { SupportedLevels } from './levels/supported-levels.js'
import type { Terms } from './tree/terms.js'
import type { Timers } from './links/timers.js'
import type { TreeListeners } from './tree/tree-listener.js'
import type { ReplicationShared } from './shared.js'

export interface TreeParts extends ReplicationShared {
  readonly role: RoleKeeper
  readonly terms: Terms
  readonly links: LinkTable
  readonly children: Children
  readonly deadpool: Deadpool
  readonly timers: Timers
  readonly retry: RetryBudget
  readonly log: Log
  readonly queue: OutboundQueue
  readonly clocks: ClockChoice
  readonly wallClock: WallClock
  readonly clusterLevel: ClusterLevel
  readonly supportedLevels: SupportedLevels
  readonly origins: Origins
  readonly lostServers: LostServers
  readonly commit: Commit
  readonly stable: StableIndex
  readonly demand: StabilityDemand
  readonly projections: LogProjections
  readonly followers: LogFollower
  readonly treeListeners: TreeListeners
}
