/** The status of a server, for `/status`, `jwp tree` and checkers. */
import type {
  AccessRow,
  AccountRow,
  Address,
  ClientId,
  LogEntry,
  Lineage,
  LogIndex,
  PresenceTable,
  ServerId,
  ServerLoad,
  ServerStatus,
} from '@jwp/protocol'
import { serverProtocolVersions, softwareVersion } from '@jwp/protocol'
import type { Member } from './broker/sessions/client-state.js'
import type { Sessions } from './broker/sessions/sessions.js'
import type { WallClock } from './replication/log/wall-clock.js'
import type { ClockChoice } from './replication/log/clock-choice.js'
import type { Commit } from './replication/log/commit.js'
import type { InSyncChildren } from './replication/log/in-sync-children.js'
import type { Log } from './replication/log/log.js'
import type { OutboundQueue } from './replication/log/outbound-queue.js'
import type { Sequencer } from './replication/log/sequencer.js'
import type { StableIndex } from './replication/log/stable-index.js'
import type { Capacity } from './broker/placement/capacity.js'
import type { Loads, LoadTotals } from './broker/placement/loads.js'
import type { PresenceTracker } from './broker/presence/presence-tracker.js'
import type { Amendments } from './broker/accounts/amendments.js'
import type { Directory } from './broker/accounts/directory.js'
import type { Copier } from './broker/history/copying/copier.js'
import type { LevelGate } from './replication/log/level-gate.js'
import type { NetworkLevel } from './replication/log/network-level.js'
import type { Policies, RetentionPolicy } from './broker/retention/policies.js'
import type { Permissions } from './broker/acl/permissions.js'
import { limitedIn, type Quotas } from './broker/quotas/quotas.js'
import type { Presence } from './broker/presence/presence.js'
import type { ServerOptions } from './options.js'
import type { Self } from './self.js'
import type { Children } from './replication/tree/children.js'
import type { Deadpool } from './replication/tree/deadpool.js'
import type { LastSearch } from './replication/tree/last-search.js'
import type { LinkTable } from './replication/tree/link-table.js'
import type { LostServers } from './replication/tree/lost-servers.js'
import type { RoleKeeper } from './replication/tree/role.js'
import type { SupportedLevels } from './replication/tree/supported-levels.js'
import type { Topology } from './replication/tree/topology.js'
import type { Timed } from './turn.js'

/** A read-only view of the state for checkers. */
export interface Inspection {
  /** The default applies per topic, where no policy matches. */
  retention(): {
    readonly policies: readonly RetentionPolicy[]
    readonly default: Omit<RetentionPolicy, 'filter'>
  }
  readonly role: ServerStatus['role']
  readonly parent: ServerId | undefined
  readonly childIds: readonly ServerId[]
  /** Links to the root. */
  readonly depth: number
  /** Every id and address that it holds of other servers. */
  readonly acquaintances: () => unknown
  /** Servers that it would poll, besides its path, heirs and configured parent. */
  readonly contacts: () => readonly Address[]
  readonly lineage: Lineage
  /** The log is dropped up to here. */
  readonly base: LogIndex
  readonly lastIndex: LogIndex
  readonly commit: LogIndex
  readonly applied: LogIndex
  readonly everywhere: LogIndex
  readonly pendingCount: number
  /** The source of new timestamps, if this is the root. */
  readonly clockMode: 'clock' | 'hybrid'
  /** Connection slots in use, and clients waiting for one. */
  readonly places: { readonly taken: number; readonly waiting: number }
  readonly knowsUser: (username: string) => boolean
  readonly user: Directory['find']
  /** Account changes. */
  readonly accounts: () => readonly AccountRow[]
  /** Clients logged in here. */
  readonly members: () => readonly Member[]
  readonly entryAt: (index: LogIndex) => LogEntry | undefined
  /** Where users are connected, as of the applied index. */
  readonly presence: () => PresenceTable
  /** The number that identifies this client's connection in the log. */
  readonly numberOf: (client: ClientId) => number | undefined
  /** The ACLs, as of the applied index. */
  readonly access: () => readonly AccessRow[]
  /** The cluster's feature level: the highest seen, and as of the applied index. */
  readonly levels: () => { readonly now: number; readonly inLog: number }
  /** Account changes are refused until an operator raises the level. */
  readonly isLevelTooLow: () => boolean
  /** The components with timers. */
  readonly timed: readonly Timed[]
  /** Undo steps held by the presence table. */
  readonly presenceSteps: number
  /** Known client counts of other servers. */
  readonly loads: () => { readonly totals: LoadTotals; readonly known: readonly ServerLoad[] }
}

export interface StatusNeeds {
  readonly self: Self
  readonly role: RoleKeeper
  readonly log: Log
  readonly commit: Commit
  readonly stable: StableIndex
  readonly queue: OutboundQueue
  readonly children: Children
  readonly inSync: InSyncChildren
  readonly deadpool: Deadpool
  readonly topology: Topology
  readonly amendments: Amendments
  readonly directory: Directory
  readonly presence: Presence
  readonly tracker: PresenceTracker
  readonly options: Pick<ServerOptions, 'limits' | 'peers' | 'settings'>
  readonly policies: Pick<Policies, 'all'>
  readonly permissions: Permissions
  readonly loads: Loads
  readonly capacity: Capacity
  readonly sessions: Sessions
  readonly sequencer: Sequencer
  readonly clocks: ClockChoice
  readonly calendar: WallClock
  readonly links: LinkTable
  readonly lastSearch: LastSearch
  readonly lostServers: Pick<LostServers, 'status'>
  readonly supportedLevels: SupportedLevels
  readonly levelGate: Pick<LevelGate, 'needsOperator'>
  readonly networkLevel: NetworkLevel
  readonly quotas: Quotas
  readonly copier: Pick<Copier, 'status'>
}

export function inspectionOf(needs: StatusNeeds, timed: readonly Timed[]): Inspection {
  const { role, log, commit, children, queue, stable, deadpool, directory, presence, loads, capacity } = needs
  return {
    role: role.now.name,
    parent: role.now.name === 'child' ? role.now.parentId : undefined,
    childIds: [...children.all()].map((child) => child.id),
    depth: role.isRoot ? 0 : deadpool.path.length,
    acquaintances: () => {
      const below = [...children.all()].map((child) => {
        const { id, address } = child
        return { id, address, members: children.subtreeOf(child).members }
      })
      const { path, heirs, members, contacts } = deadpool
      return { path, heirs, members, contacts, below }
    },
    contacts: () => deadpool.contacts,
    lineage: log.lineage,
    base: log.base,
    lastIndex: log.last,
    commit: commit.index,
    applied: commit.applied,
    everywhere: stable.index,
    pendingCount: queue.size,
    clockMode: needs.sequencer.mode,
    places: { taken: capacity.count, waiting: capacity.waitingCount },
    user: (username) => directory.find(username),
    knowsUser: (username) => directory.find(username) !== undefined,
    entryAt: (index) => log.at(index),
    presence: () => presence.tableAt(commit.applied),
    numberOf: (client) => needs.tracker.numberOf(client),
    access: () => needs.permissions.rowsAt(commit.applied),
    levels: () => ({ now: needs.networkLevel.now, inLog: needs.networkLevel.inLog }),
    retention: () => {
      const { retentionMs, retentionBytes } = needs.options.limits
      return {
        policies: needs.policies.all(),
        default: { ageMs: retentionMs, messages: Infinity, bytes: Math.floor(retentionBytes / 16) },
      }
    },
    isLevelTooLow: () => needs.levelGate.needsOperator('account'),
    accounts: () => needs.amendments.rowsAt(commit.applied),
    members: () => [...needs.sessions.all()].flatMap(({ member }) => (member === undefined ? [] : [member])),
    timed,
    presenceSteps: presence.stepCount,
    loads: () => ({ totals: loads.totals, known: loads.known() }),
  }
}

export function statusOf(needs: StatusNeeds): ServerStatus {
  const { self, role, log, commit, children, inSync, deadpool, topology, queue, stable, sessions } = needs
  const { directory, presence, sequencer, clocks, calendar, capacity } = needs
  return {
    id: self.id,
    version: softwareVersion,
    protocol: serverProtocolVersions,
    levels: needs.supportedLevels.whole(),
    name: self.address.name,
    hostname: self.address.host,
    port: self.address.port,
    role: role.now.name,
    epoch: log.lastEpoch,
    parent: role.now.name === 'child' ? deadpool.path[0]?.address : undefined,
    ancestry: deadpool.path,
    succession: topology.heirs(),
    children: [...children.all()].map((child) => ({
      id: child.id,
      address: child.address,
      size: children.subtreeOf(child).size,
      core: inSync.isInSync(child.link),
    })),
    clients: sessions.count,
    maxClients: capacity.limit,
    log: {
      first: log.base + 1,
      last: log.last,
      commit: commit.index,
      applied: commit.applied,
      everywhere: stable.index,
      bytes: log.bytes,
    },
    history: needs.copier.status,
    quotas: limitedIn(needs.quotas).map(({ status }) => status),
    pending: queue.size,
    users: directory.size,
    online: presence.onlineCount,
    contacts: deadpool.contacts.length,
    clock: { ...clocks.current, mode: role.isRoot ? sequencer.mode : 'not-root' },
    times: calendar.times,
    parentLatencyMs: role.parentLink === undefined ? undefined : needs.links.get(role.parentLink)?.latencyMs,
    search: needs.lastSearch.latest,
    lost: needs.lostServers.status,
    peers: needs.options.peers,
    settings: needs.options.settings,
    leaving: role.isLeaving,
    draining: role.isDraining,
    lastTimestamp: log.lastTimestamp,
    publishers: log.publishers,
  }
}
