/**
 * Adapts a run to test message history. It adds a short log retention, a flooded topic beside low-traffic ones, a
 * device with durable subscriptions, and a client that pages through the history.
 */
import { Random } from '@jwp/protocol'
import type { FaultContext } from '../faults/fault-scene.js'
import {
  drawDips,
  drawHistoryFaults,
  drawLiftedPolicy,
  drawLostFiles,
  secretTopic,
} from '../faults/history-fault.js'
import { withLongSplit } from './with-long-split.js'
import type { ClientPlan, UserPlan, WorldPlan } from './world-plan.js'

/** A low-traffic topic that no policy or purge matches. */
export const quietTopic = 'quiet'

export function withHistory(plan: WorldPlan, context: FaultContext): WorldPlan {
  const { seed, harmMs } = plan
  const random = new Random(seed ^ 0x415707)
  const ofSpace = new Random(seed ^ 0x5face)
  const ofPolicy = new Random(seed ^ 0x11f7ed)
  const ofFiles = new Random(seed ^ 0xf11e5)
  const names = plan.servers.map(({ name }) => name)
  const anywhere = (): string[] => [...new Set([random.pick(names), ...names])]
  const publisher = (name: string, publishEveryMs: number, publishTo: string[]): ClientPlan => ({
    name,
    program: 'library',
    servers: anywhere(),
    startAtMs: 300,
    ackLevel: 'logged',
    publishEveryMs,
    topics: { subscribe: [], publishTo, changes: [] },
  })
  const visit = { program: random.pick(['careful', 'library'] as const), ends: 'logout' } as const
  const device: UserPlan = {
    name: 'visitor0-phone',
    device: { of: 'visitor0', name: 'phone' },
    durable: { filters: random.pick([[quietTopic], [quietTopic, 'team/#']]) },
    visits: [
      { ...visit, servers: anywhere(), startAtMs: 300, staysMs: 1_000 },
      { ...visit, servers: anywhere(), startAtMs: harmMs - 300 },
    ],
  }
  const history: WorldPlan = {
    ...plan,
    readsHistory: true,
    clients: [
      ...plan.clients.filter(({ topics }) => topics === undefined),
      publisher('flood', 15, ['flood/a', 'flood/b']),
      publisher('team', 150, ['team/red', 'team/blue', secretTopic]),
      publisher('quiet', harmMs / 6, [quietTopic]),
    ],
    users: [device],
    faults: [
      ...plan.faults,
      ...drawHistoryFaults(random, context),
      ...drawDips(ofSpace, context),
      ...(ofPolicy.chance(0.4) ? drawLiftedPolicy(ofPolicy, context) : []),
      ...(ofFiles.chance(0.15) ? [drawLostFiles(ofFiles, context)] : []),
    ].sort((a, b) => a.atMs - b.atMs),
    limits: {
      ...plan.limits,
      offline: 'missed',
      backlogMs: 600_000,
      retentionMs: random.pick([3_000, 600_000, 600_000]),
      retentionBytes: random.pick([32_000, 64_000]),
      historyBytes: random.pick([60_000, 1_000_000]),
      ...(ofSpace.chance(0.3) && { backlogBytes: 4_000 }),
      // Set the minimum of free disk space explicitly. With the default, a history this small would never be evicted.
      ...(ofSpace.chance(0.7) && { historyMinFreeBytes: 536_870_912 }),
    },
  }
  return random.chance(0.2) ? withLongSplit(history, random) : history
}
