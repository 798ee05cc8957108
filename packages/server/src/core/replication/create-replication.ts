/** Builds the tree, the log and their storage, and defines the order in which their components are notified. */
import type { Shared } from '../base/shared.js'
import { Components, type Surroundings } from './components.js'
import type { ReplicationHost } from './host.js'
import { LogFollowers, type LogFollower } from './log/log-follower.js'
import type { LogCacheLimits, LogStore } from './log/log-store.js'
import type { StrictMode } from './strict/strict-mode.js'
import { TreeListeners, type TreeListener } from './tree/tree-listener.js'

export type Replication = ReturnType<typeof createReplication>

export function createReplication(
  shared: Pick<Surroundings, keyof Shared | 'limitsInForce'>,
  host: ReplicationHost,
  disk: { readonly log?: LogStore; readonly logCache?: LogCacheLimits } = {},
) {
  const components: Components = new Components({
    ...shared,
    host,
    logStore: disk.log,
    logCache: disk.logCache,
    treeListeners: new TreeListeners(() => treeListenersOf(components)),
    followers: new LogFollowers(() => logFollowersOf(components)),
  })
  return {
    services: pick(components, services),
    internals: pick(components, internals),
    timed: timedOf(components),
    timedByTraffic: timedByTrafficOf(components),
  }
}

/** The components that the broker uses, as `services.ts` describes them. */
const services = [
  'log',
  'commit',
  'stable',
  'retention',
  'liveTraffic',
  'wallClock',
  'clusterLevel',
  'ownEntries',
  'levelGate',
  'restoration',
  'uplink',
  'queue',
  'demand',
  'persistence',
  'diskWatch',
  'role',
  'liveness',
  'children',
  'deadpool',
  'lostServers',
  'links',
  'timers',
  'retry',
  'membership',
  'aloneCheck',
  'crashCheck',
  'otherTrees',
  'childHandover',
  'mode',
  'leaving',
  'quarantine',
  'snapshotInstall',
] as const

/** The components that only the server's inputs, turns and status use. */
const internals = [
  'linkRouter',
  'search',
  'founding',
  'sequencer',
  'intake',
  'downlink',
  'projections',
  'inSync',
  'topology',
  'lastSearch',
  'mergeRetention',
  'revocations',
  'clocks',
  'supportedLevels',
] as const

const pick = <Key extends keyof Components>(from: Components, keys: readonly Key[]): Pick<Components, Key> =>
  Object.fromEntries(keys.map((key) => [key, from[key]])) as Pick<Components, Key>

/** The order in which tree changes are handled. A listener may rely on the earlier ones having updated their state. */
const treeListenersOf = (components: Components): TreeListener[] => [
  components.supportedLevels,
  components.levelGuard,
  components.lostServers,
  components.mergeRetention,
  components.seniority,
  components.origins,
  components.quarantine,
  ...ifStrict(components),
  components.host.treeListeners.first,
  components.deadpool,
  components.otherTrees,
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
  components.levelGate,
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
  strictTimers(components),
  components.search,
  components.otherTrees,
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
  components.levelGate,
  components.leaving,
]

/** The components whose deadlines can move in a turn that carries only messages. */
const timedByTrafficOf = (components: Components) => [
  strictTimers(components),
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

/** The lists of timers are made once, but a server may leave strict mode. */
const strictTimers = (components: Components): Pick<StrictMode, 'nextDeadlineMs' | 'tick'> => ({
  tick: () => components.strict?.tick(),
  nextDeadlineMs: () => components.strict?.nextDeadlineMs(),
})

const ifStrict = ({ strict }: Components) => (strict === undefined ? [] : [strict])
