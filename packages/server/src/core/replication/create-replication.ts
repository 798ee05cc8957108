/** Builds the tree, the log and their storage, and defines the order in which their components are notified. */
import {
  createDiscovery,
  createDurability,
  createJoining,
  createLifecycle,
  createLinkRouter,
  createLogTransfer,
  createPeerTracking,
  createSequencing,
  createState,
  createStrictMode,
  type Components,
  type Later,
  type LogStorage,
} from './components.js'
import type { ReplicationHost } from './host.js'
import { LogFollowers, type LogFollower } from './log/log-follower.js'
import type { ReplicationShared } from './shared.js'
import { TreeListeners, type TreeListener } from './tree/tree-listener.js'

export type Replication = ReturnType<typeof createReplication>

/** @param host is not used before the first input, so it may be filled in after this call */
export function createReplication(
  shared: Omit<ReplicationShared, 'host'>,
  host: ReplicationHost,
  disk: LogStorage = {},
) {
  const later: Later = () => components
  const treeListeners = new TreeListeners(() => treeListenersOf(components))
  const followers = new LogFollowers(() => logFollowersOf(components))

  const { tree, logState, state } = createState({ ...shared, host }, disk, treeListeners, followers, later)
  const peerTracking = createPeerTracking(state, later)
  const durability = createDurability(state, peerTracking, disk, later)
  const strict = createStrictMode(state, durability, peerTracking, later)
  const parts = { ...state, ...durability, strict }

  const sequencing = createSequencing(parts, peerTracking, later)
  const logTransfer = createLogTransfer(parts, peerTracking, sequencing, later)
  const lifecycle = createLifecycle(parts, peerTracking, sequencing, logTransfer)
  const discovery = createDiscovery(parts, peerTracking, logTransfer, later)
  const joining = createJoining(parts, peerTracking, sequencing, logTransfer, lifecycle, discovery)
  const components: Components = {
    ...parts,
    ...peerTracking,
    ...sequencing,
    ...logTransfer,
    ...lifecycle,
    ...discovery,
    ...joining,
  }
  const linkRouter = createLinkRouter(parts, components)

  return {
    services: { ...tree, ...logState, ...servicesOf(components) },
    internals: { linkRouter, ...internalsOf(components) },
    timed: timedOf(components),
    timedByTraffic: timedByTrafficOf(components),
  }
}

/** The components that the broker uses, besides the state of the tree and the log. */
const servicesOf = (components: Components) => ({
  commit: components.commit,
  stable: components.stable,
  uplink: components.uplink,
  ownEntries: components.ownEntries,
  persistence: components.persistence,
  diskWatch: components.diskWatch,
  levelGate: components.levelGate,
  restoration: components.restoration,
  liveness: components.liveness,
  membership: components.membership,
  childHandover: components.childHandover,
  leaving: components.leaving,
  snapshotInstall: components.snapshotInstall,
  quarantine: components.quarantine,
  revocations: components.revocations,
  retention: components.retention,
  aloneCheck: components.aloneCheck,
  crashCheck: components.crashCheck,
  merging: components.merging,
  strict: components.strict,
})

/** The components that only the server's inputs, turns and status use. */
const internalsOf = (components: Components) => ({
  search: components.search,
  founding: components.founding,
  sequencer: components.sequencer,
  intake: components.intake,
  downlink: components.downlink,
  projections: components.projections,
  levelChanges: components.levelChanges,
  inSync: components.inSync,
  topology: components.topology,
  lastSearch: components.lastSearch,
  unreachable: components.unreachable,
})

/** The order in which tree changes are handled. A listener may rely on the earlier ones having updated their state. */
const treeListenersOf = (components: Components): TreeListener[] => [
  components.supportedLevels,
  components.levelGuard,
  components.lostServers,
  components.unreachable,
  components.origins,
  components.quarantine,
  ...ifStrict(components),
  components.host.treeListeners.first,
  components.deadpool,
  components.merging,
  components.topology,
  components.sequencer,
  components.inSync,
  components.aloneCheck,
  components.snapshotInstall,
  components.truncation,
  components.revocations,
  components.expiry,
  ...components.host.treeListeners.beforeLog,
  components.intake,
  components.downlink,
  components.uplink,
  components.receipts,
  components.stable,
  components.membership,
  ...components.host.treeListeners.afterLog,
  components.liveness,
  components.lastSearch,
]

/** The order in which a truncation or a snapshot is handled. */
const logFollowersOf = (components: Components): LogFollower[] => [
  components.commit,
  components.stable,
  components.demand,
  components.retention,
  components.persistence,
  components.intake,
  components.downlink,
  components.inSync,
  components.expiry,
  components.restoration,
  components.host.logFollower,
]

/** The components with timers, in the order in which they tick. */
const timedOf = (components: Components) => [
  ...ifStrict(components),
  components.search,
  components.merging,
  components.joinRequests,
  components.quarantine,
  components.revocations,
  components.sequencer,
  components.receipts,
  components.persistence,
  components.commit,
  components.downlink,
  components.retention,
  components.diskWatch,
  components.membership,
  components.expiry,
  components.levelChanges,
  components.leaving,
]

/** The components whose deadlines can move in a turn that carries only messages. */
const timedByTrafficOf = (components: Components) => [
  ...ifStrict(components),
  components.sequencer,
  components.receipts,
  components.persistence,
  components.commit,
  components.downlink,
  components.retention,
  components.diskWatch,
  components.membership,
  components.quarantine,
  components.revocations,
]

const ifStrict = ({ strict }: Components) => (strict === undefined ? [] : [strict])
