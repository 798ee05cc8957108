/** The playground's setup: a tree of servers with disks, and a few clients. */
import { newestLevel } from '@jwp/protocol'
import type { Fault } from '../faults/fault.js'
import type { ClientPlan, ServerPlan, WorldPlan } from '../plan/world-plan.js'
import type { Act } from './deed.js'

/** The modes that a flag selects: `strict` is `--strict`, and `available` is `--no-strict`. */
export const sceneModes = ['strict', 'available'] as const
export type SceneMode = (typeof sceneModes)[number]

export interface Scene {
  readonly seed: number
  /** The number of servers, from 1 to `mostServers`. */
  readonly servers: number
  /** Messages published per simulated second, by all clients together. */
  readonly messagesPerSecond: number
  /** Default: the servers have no flag, so the cluster is strict and one member suffices. */
  readonly mode?: SceneMode | undefined
  /** The user's actions, in time order. */
  readonly acts: readonly Act[]
}

export const mostServers = 40
export const mostMessagesPerSecond = 500

/** The simulation is first displayed at this time, when the tree has formed and all clients are logged in. */
export const firstSeenMs = 3_000

const clientNames = ['ann', 'bob', 'cleo', 'dan', 'eve']
const letters = 'abcdefghijklmnopqrstuvwxyz'

/** Names the servers a to z, then a2 to z2. */
export const serverNameAt = (i: number): string =>
  `${letters[i % letters.length]}${i < letters.length ? '' : 1 + Math.floor(i / letters.length)}`

/** @param faults filled during the run with the injected faults, on which the guarantees depend */
export function planOf({ seed, servers: count, mode }: Scene, faults: readonly Fault[]): WorldPlan {
  const names = Array.from({ length: count }, (_, i) => serverNameAt(i))
  const servers = names.map((name, i): ServerPlan => {
    const remote = i === 0 ? undefined : names[(i - 1) >> 1]
    return { name, remote, startAtMs: i * 20, skewMs: 0, disk: true }
  })
  // Clients connect to the leaves first, from left to right, so that messages cross several links.
  const homes = [...names.slice(count >> 1), ...names.slice(0, count >> 1)]
  const clients = clientNames.map((name, i): ClientPlan => {
    const home = homes[i % homes.length]!
    return {
      name,
      program: 'library',
      servers: [home, ...names.filter((other) => other !== home)],
      startAtMs: 1_000 + i * 50,
      ackLevel: 'logged',
      publishEveryMs: undefined,
    }
  })
  return {
    seed,
    servers,
    ...planOfMode(mode, count),
    clients,
    faults,
    network: { latencyMs: [8, 14], jitter: 0.1 },
    maxChildren: 4,
    // Long enough that a playground session of some minutes drops no message and reports no gap.
    limits: { retentionMs: 600_000, initialLevel: newestLevel },
    diskPaceMs: [0.5, 2],
    wholeChunks: true,
    codec: false,
    harmMs: Infinity,
    healWithinMs: 30_000,
  }
}

function planOfMode(mode: SceneMode | undefined, serverCount: number): Partial<WorldPlan> {
  if (mode === 'available') return {}
  if (mode === 'strict') return { minInSync: Math.min(2, serverCount) }
  // The simulated servers are separate hosts. A record in a file would be reachable from both sides of a partition, so
  // a race that the user cannot see would decide which side continues.
  return { minInSync: 1, recordHome: 'clock', isUnattended: true }
}
