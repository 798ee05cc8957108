/** The world that a playground shows: a tree of servers with their disks, and a few people. */
import type { Fault } from '../faults/fault.js'
import type { ClientPlan, ServerPlan, WorldPlan } from '../plan/world-plan.js'
import type { Act } from './deed.js'

export interface Scene {
  readonly seed: number
  /** 1 to `mostServers`. */
  readonly servers: number
  /** How many messages all people together publish in a second of the world's own time. */
  readonly messagesPerSecond: number
  /** Default false. */
  readonly isStrict?: boolean | undefined
  /** In the order of their times. */
  readonly acts: readonly Act[]
}

export const mostServers = 40
export const mostMessagesPerSecond = 500

/** Then the tree stands, and everybody is logged in. */
export const firstSeenMs = 3_000

const people = ['ann', 'bob', 'cleo', 'dan', 'eve']
const letters = 'abcdefghijklmnopqrstuvwxyz'

/** a to z, then a2 to z2. */
export const serverNameAt = (i: number): string =>
  `${letters[i % letters.length]}${i < letters.length ? '' : 1 + Math.floor(i / letters.length)}`

/** @param faults filled while the world runs: what was done to it, as far as promises depend on it */
export function planOf({ seed, servers: count, isStrict }: Scene, faults: readonly Fault[]): WorldPlan {
  const names = Array.from({ length: count }, (_, i) => serverNameAt(i))
  const servers = names.map((name, i): ServerPlan => {
    const remote = i === 0 ? undefined : names[(i - 1) >> 1]
    return { name, remote, startAtMs: i * 20, skewMs: 0, disk: true }
  })
  // At the leaves first, from left to right: so messages have a way to go.
  const homes = [...names.slice(count >> 1), ...names.slice(0, count >> 1)]
  const clients = people.map((name, i): ClientPlan => {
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
    ...(isStrict === true && { minInSync: Math.min(2, count) }),
    clients,
    faults,
    network: { latencyMs: [8, 14], jitter: 0.1 },
    maxChildren: 4,
    // Nothing of a game of some minutes is dropped, and nobody is told of a gap.
    limits: { retentionMs: 600_000 },
    diskPaceMs: [0.5, 2],
    wholeChunks: true,
    codec: false,
    harmMs: Infinity,
    healWithinMs: 30_000,
  }
}
