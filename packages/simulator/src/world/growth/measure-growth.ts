/**
 * Measures the costs of one cluster size: messages, latency, recovery time, and each server's state about its peers.
 */
import type { Platform } from '@jwp/protocol'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import { DeliveryTimes, quantile } from './delivery-times.js'
import { growthWorld, linkLatencyMs, settledWithinMs } from './growth-world.js'
import { Traffic } from './traffic.js'
import { isOneTree, treeShape } from './tree-shape.js'

export interface LoadFigures {
  /** Messages published per link latency, by all publishers together. */
  readonly perLatency: number
  readonly activities: number
  /** Deliveries to all clients together. */
  readonly deliveries: number
  /** Server-to-server and clock messages per published message, excluding heartbeats. */
  readonly messagesPerActivity: number
  readonly orderPerActivity: number
  readonly stabilityPerActivity: number
  /** Client to client, in link latencies: the two links between client and server are part of it. */
  readonly latencyMedian: number
  readonly latencyP99: number
}

export interface GrowthFigures {
  readonly servers: number
  readonly depth: number
  readonly loads: readonly LoadFigures[]
  /** From the crash until all servers are in one tree again, in link latencies. */
  readonly innerCrashHealing: number
  readonly rootCrashHealing: number
  /** Addresses and ids of others that one server keeps, as JSON, in bytes. */
  readonly stateMedianBytes: number
  readonly stateMaxBytes: number
}

export interface GrowthLoad {
  /** Messages published per link latency, by all publishers together. */
  readonly perLatency: number
  readonly forMs: number
}

const publishers = 20
const listeners = 20
/** Time for a newly grown cluster to finish announcing its members. */
const calmMs = 5_000

/** @param say reports progress, since the larger sizes take minutes */
export function measureGrowth(
  servers: number,
  loads: readonly GrowthLoad[],
  platform: Platform,
  say: (what: string) => void,
): GrowthFigures {
  const figures: LoadFigures[] = []
  for (const load of loads) {
    say(`${servers} servers, ${load.perLatency} activities per link latency`)
    figures.push(measureLoad(servers, load, platform))
  }
  say(`${servers} servers, state and crashes`)
  const world = grow(servers, 0, platform).world
  const { depth } = treeShape(world)
  const bytes = world.alive().map((server) => JSON.stringify(server.core.inspect().acquaintances()).length)
  const innerCrashHealing = heal(world, innerServer(world))
  world.advance(calmMs)
  const rootCrashHealing = heal(world, rootOf(world))
  return {
    servers,
    depth,
    loads: figures,
    innerCrashHealing,
    rootCrashHealing,
    stateMedianBytes: quantile(bytes, 0.5),
    stateMaxBytes: quantile(bytes, 1),
  }
}

function measureLoad(servers: number, { perLatency, forMs }: GrowthLoad, platform: Platform): LoadFigures {
  const { world, traffic, times } = grow(servers, perLatency, platform)
  traffic.reset()
  times.reset()
  world.advance(forMs)
  for (const client of world.clients) client.stopPublishing()
  // Let the messages in flight arrive, and their reports reach the root.
  world.advance(calmMs)
  if (times.timesMs.length !== times.published * world.clients.length)
    throw new Error(
      `of ${times.published} activities some clients lack some: ${times.timesMs.length} deliveries`,
    )
  const { log, order, stability, other } = traffic.counts
  const per = (count: number): number => count / times.published
  return {
    perLatency,
    activities: times.published,
    deliveries: times.timesMs.length,
    messagesPerActivity: per(log + order + stability + other),
    orderPerActivity: per(order),
    stabilityPerActivity: per(stability),
    latencyMedian: quantile(times.timesMs, 0.5) / linkLatencyMs,
    latencyP99: quantile(times.timesMs, 0.99) / linkLatencyMs,
  }
}

function grow(
  servers: number,
  perLatency: number,
  platform: Platform,
): { world: World; traffic: Traffic; times: DeliveryTimes } {
  const traffic = new Traffic()
  const times: DeliveryTimes = new DeliveryTimes(() => world.queue)
  const world: World = growthWorld(
    {
      seed: servers,
      servers,
      maxChildren: 8,
      publishers: perLatency === 0 ? 0 : publishers,
      publishEveryMs: (publishers * linkLatencyMs) / Math.max(perLatency, Number.EPSILON),
      listeners: perLatency === 0 ? 0 : listeners,
    },
    platform,
    [traffic, times],
  )
  const isSettled = (): boolean =>
    world.servers.length === servers &&
    isOneTree(world) &&
    world.clients.length === (perLatency === 0 ? 0 : publishers + listeners) &&
    world.clients.every((client) => client.isLoggedIn)
  if (!world.advanceUntil(isSettled, settledWithinMs(servers), 500))
    throw new Error(`${servers} servers did not settle: ${JSON.stringify(treeShape(world))}`)
  world.advance(calmMs)
  return { world, traffic, times }
}

/**
 * Crashes a server and returns the recovery time in link latencies, including the TCP reset, the parent search and the
 * check with the root.
 */
function heal(world: World, victim: ServerProcess): number {
  const fromMs = world.elapsedMs
  world.crash(victim)
  // After one link latency, the neighbours have seen the TCP reset.
  world.advance(linkLatencyMs + 1)
  if (!world.advanceUntil(() => isOneTree(world), 600_000, 1))
    throw new Error(`it does not heal: ${JSON.stringify(treeShape(world))}`)
  return (world.elapsedMs - fromMs) / linkLatencyMs
}

function rootOf(world: World): ServerProcess {
  return world.alive().find((server) => server.core.inspect().role === 'root')!
}

/** A child of the root that has children of its own or, in a small cluster, any child. */
function innerServer(world: World): ServerProcess {
  const root = rootOf(world)
  const below = world.alive().filter((server) => server.core.inspect().parent === root.id)
  return below.find((server) => server.core.inspect().childIds.length > 0) ?? below[0]!
}
