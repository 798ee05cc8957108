/** The status of a server, for `/status`, `jwp tree` and checkers. */
import {
  type AccessRow,
  type AccountRow,
  type Address,
  type ClientId,
  type LogEntry,
  type Lineage,
  type LogIndex,
  type PresenceTable,
  type ServerId,
  type ServerLoad,
  type ServerStatus,
  serverProtocolVersions,
  softwareVersion,
} from '@jwp/protocol'
import type { Service } from '@jwp/protocol/internal'
import type { Member } from './broker/common/client-state.js'
import type { LoadTotals } from './broker/placement/loads.js'
import type { Directory } from './broker/accounts/directory.js'
import type { RetentionPolicy } from './broker/retention/policies.js'
import { limitedIn } from './broker/quotas/quotas.js'
import type { Timed } from './turn.js'
import type { AdmissionSettings } from './broker/acl/gatekeeper.js'
import { settingAt } from './broker/common/stored-settings.js'
import type { Parts } from './parts.js'
import type { HistoryCopy } from './broker/history/storage/chunk-export.js'
import { Redaction } from './broker/operators/redaction.js'

/** A read-only view of the state for checkers. */
export interface Inspection {
  /** The retention policies, and the default that applies to each topic that no policy matches. */
  retention(): {
    readonly policies: readonly RetentionPolicy[]
    readonly default: Omit<RetentionPolicy, 'filter'>
  }
  readonly role: ServerStatus['role']
  readonly parent: ServerId | undefined
  /** Undefined in the available mode. */
  readonly service: Service | undefined
  readonly childIds: readonly ServerId[]
  /** The number of hops to the root. */
  readonly depth: number
  /** Every id and address of other servers that this server holds. */
  readonly acquaintances: () => unknown
  /**
   * The known servers that this one would ask for a new parent, besides its ancestors, the root's successors and its
   * configured parent.
   */
  readonly contacts: () => readonly Address[]
  readonly lineage: Lineage
  /** The index of the last compacted log entry. */
  readonly base: LogIndex
  /** @internal The index up to which the history has chosen what to keep. The base follows once that is on disk. */
  readonly storedUpTo: () => LogIndex
  readonly lastIndex: LogIndex
  readonly commit: LogIndex
  readonly applied: LogIndex
  readonly everywhere: LogIndex
  readonly pendingCount: number
  /** Whether some subscriber has undelivered messages that have moved from the log to the history. */
  readonly hasArchivedBacklog: () => boolean
  /** The source of new timestamps, if this is the root. */
  readonly clockMode: 'clock' | 'hybrid'
  /** Connection slots in use, and clients waiting for one. */
  readonly places: { readonly taken: number; readonly waiting: number }
  /** The stored form of the topic's retained message. */
  readonly retained: (topic: string) => Uint8Array | undefined
  readonly knowsUser: (username: string) => boolean
  readonly user: Directory['find']
  readonly isBanned: (username: string) => boolean
  /** Account changes. */
  readonly accounts: () => readonly AccountRow[]
  /** Clients logged in here. */
  readonly members: () => readonly Member[]
  readonly entryAt: (index: LogIndex) => LogEntry | undefined
  /** @internal Removes purged payloads from what operators read. */
  readonly redaction: () => Redaction
  /** @internal The history as of now, for a backup. Undefined if it has no messages. */
  readonly copyHistory: () => HistoryCopy | undefined
  /** Where users are connected, as of the applied index. */
  readonly presence: () => PresenceTable
  /** The number that identifies this client's connection in the log. */
  readonly numberOf: (client: ClientId) => number | undefined
  /** The ACLs, as of the applied index. */
  readonly access: () => readonly AccessRow[]
  readonly admission: () => AdmissionSettings
  /** The cluster's feature level: the highest seen, and as of the applied index. */
  readonly levels: () => { readonly now: number; readonly inLog: number }
  /** The components with timers. */
  readonly timed: readonly Timed[]
  /** How many of the last entries the presence table holds undo steps for. */
  readonly presenceSteps: number
  /** Known client counts of other servers. */
  readonly loads: () => { readonly totals: LoadTotals; readonly known: readonly ServerLoad[] }
}

export function inspectionOf(needs: Parts, timed: readonly Timed[]): Inspection {
  const { role, log, commit, children, queue, stable, deadpool, directory, presence, loads, capacity } = needs
  return {
    role: role.now.name,
    parent: role.now.name === 'child' ? role.now.parentId : undefined,
    service: needs.mode.strict?.availability.service,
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
    storedUpTo: () => needs.storedHistory.endIn(log),
    lastIndex: log.last,
    commit: commit.index,
    applied: commit.applied,
    everywhere: stable.index,
    pendingCount: queue.size,
    hasArchivedBacklog: () =>
      needs.replays.count > 0 || [...needs.streams.all].some(({ cursor }) => cursor < log.base),
    clockMode: needs.sequencer.mode,
    places: { taken: capacity.count, waiting: capacity.waitingCount },
    user: (username) => directory.find(username),
    isBanned: (username) => directory.banOf(username) !== undefined,
    retained: (topic) => needs.retained.of(topic)?.line,
    knowsUser: (username) => directory.find(username) !== undefined,
    entryAt: (index) => log.at(index),
    redaction: () => new Redaction(needs),
    copyHistory: () => needs.storedHistory.copy(needs.lossLedger.status),
    presence: () => presence.tableAt(commit.applied),
    numberOf: (client) => needs.tracker.numberOf(client),
    access: () => needs.permissions.rowsAt(commit.applied).filter((row) => settingAt(row) === undefined),
    admission: () => needs.gatekeeper.describe(),
    levels: () => ({ now: needs.clusterLevel.now, inLog: needs.clusterLevel.inLog }),
    retention: () => {
      const { retentionMs, retentionBytes } = needs.options.limits
      return {
        policies: needs.policies.all(),
        default: { ageMs: retentionMs, messages: Infinity, bytes: Math.floor(retentionBytes / 16) },
      }
    },
    accounts: () => needs.amendments.rowsAt(commit.applied),
    members: () => [...needs.sessions.all()].flatMap(({ member }) => (member === undefined ? [] : [member])),
    timed,
    presenceSteps: Math.max(0, presence.at - presence.firstUndoable + 1),
    loads: () => ({ totals: loads.totals, known: loads.known() }),
  }
}

export function statusOf(needs: Parts): ServerStatus {
  const { self, role, log, commit, children, inSync, deadpool, topology, queue, stable, sessions } = needs
  const { directory, presence, sequencer, clocks, wallClock, capacity } = needs
  return {
    id: self.id,
    version: softwareVersion,
    protocol: serverProtocolVersions,
    speaks: needs.supportedLevels.newest,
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
    messagesIn: queue.activitiesPublished,
    log: {
      first: log.base + 1,
      last: log.last,
      commit: commit.index,
      applied: commit.applied,
      everywhere: stable.index,
      bytes: log.bytes,
    },
    history: needs.copier.status,
    losses: needs.lossLedger.status,
    backlogs: needs.queries.backlogs.latest,
    quotas: limitedIn(needs.quotas).map(({ status }) => status),
    pending: queue.size,
    users: directory.size,
    online: presence.onlineCount,
    contacts: deadpool.contacts.length,
    clock: {
      ...clocks.current,
      mode: role.isRoot ? sequencer.mode : 'not-root',
      ...(sequencer.refusal === undefined ? {} : { refusal: sequencer.refusal }),
    },
    times: wallClock.times,
    parentLatencyMs: role.parentLink === undefined ? undefined : needs.links.get(role.parentLink)?.latencyMs,
    search: needs.lastSearch.latest,
    lost: needs.lostServers.status,
    peers: needs.options.peers,
    settings: needs.options.settings?.concat(needs.gatekeeper.inheritedFlags()),
    strict: needs.mode.strict && {
      ...needs.mode.strict.status,
      isNeeded: needs.draining.whyNeeded !== undefined,
    },
    leaving: role.isLeaving,
    draining: role.isDrainRequested,
    diskStalled: role.isDiskStalled,
    lastTimestamp: log.lastTimestamp,
    publishers: log.publishers,
  }
}
