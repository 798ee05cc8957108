/**
 * Generates the plan of a run from its seed. As in swarm testing, each seed has its own mix of features, since an
 * average mix never hits the corner cases. Optional features use their own random generators, so that adding one leaves
 * the rest of each seed's plan unchanged.
 */
import { Random, type AckLevel } from '@jwp/protocol'
import type { Limits, Timing } from '@jwp/server/core'
import { drawCalendars } from '../faults/calendar-fault.js'
import { drawClockHangs } from '../faults/clock-fault.js'
import { drawDrains } from '../faults/drain-fault.js'
import { drawForeignServers } from '../faults/foreign-fault.js'
import { drawLongLineFaults } from '../faults/long-line-fault.js'
import { drawRushes, drawRushLimits } from '../faults/draw-rushes.js'
import { drawFaults, type FaultFamily } from '../faults/draw-faults.js'
import type { Fault } from '../faults/fault.js'
import type { FaultContext } from '../faults/fault-scene.js'
import { withBriefPartitions } from '../faults/partitions.js'
import { drawStall } from '../faults/stall-fault.js'
import { drawTwins } from '../faults/twin-fault.js'
import { drawUpgrade, oldLevel } from '../faults/upgrade-fault.js'
import type { DiskPace } from '../processes/disk.js'
import { longestPartitionMs } from '../simulated-timing.js'
import { drawHighLatencyLinks } from './draw-links.js'
import {
  drawEventSource,
  drawInboxes,
  drawReplays,
  drawRetainedBytes,
  drawRooms,
  withPublishRules,
  withPlaceholderRules,
} from './draw-rooms.js'
import { drawPublishers, drawTopics } from './draw-topics.js'
import { drawDiskHangs } from '../faults/disk-hang-fault.js'
import { drawMembers } from './draw-members.js'
import { withAbsences } from './with-absences.js'
import { drawOutages } from './draw-outages.js'
import { drawPhones } from './draw-phones.js'
import { withClockReplicas, withHostFailures } from './with-clock-replicas.js'
import { withGroups } from './with-groups.js'
import { withHistory } from './with-history.js'
import { withLateAcknowledgements, withMqtt, withPipelining, withSmallBacklogs } from './with-mqtt.js'
import { withServerOutage } from './with-mqtt-outages.js'
import { withQuotas } from './with-quotas.js'
import { withOccupants } from './with-occupants.js'
import { withStoragePauses } from './with-storage-pauses.js'
import { withDefaultMode } from './with-default-mode.js'
import { withStrict } from './with-strict.js'
import { withTokens } from './with-tokens.js'
import { drawUsers } from './draw-users.js'
import type { ClientPlan, ServerPlan, WorldPlan } from './world-plan.js'

/**
 * Write latencies, from fast to slower than the network. Slow disks expose acknowledgements sent before a write
 * completes.
 */
const diskPacesMs: readonly DiskPace[] = [
  [0.2, 2],
  [0.5, 15],
  [20, 80],
  [50, 150],
]

const ackLevels: readonly AckLevel[] = ['held', 'logged', 'everywhere']

/** The share of runs, in any mix, that have intermittently connected users. */
const usualShareWithUsers = 0.25

export function drawPlan(seed: number, families: readonly FaultFamily[]): WorldPlan {
  if (families.includes('default')) {
    const strict = families.filter((family) => family !== 'default')
    return withDefaultMode(drawPlan(seed, strict), disksOf(seed, strict))
  }
  if (families.includes('outages'))
    return withStoragePauses(
      withHostFailures(withClockReplicas(drawOutages(seed, families.includes('strict')))),
    )
  if (families.includes('phones')) return drawPhones(seed, families.includes('strict'))
  const plan = withWatcher(drawInAnyMode(seed, families))
  return families.includes('strict') ? withClockReplicas(withStrict(plan)) : plan
}

/** Which servers have disks without `--strict`. In outages, disks matter only if they hang. */
function disksOf(seed: number, families: readonly FaultFamily[]): boolean[] {
  if (families.includes('phones')) return []
  if (!families.includes('outages'))
    return drawInAnyMode(seed, families).servers.map(({ disk }) => disk === true)
  const { servers, faults } = drawPlan(seed, families)
  return servers.map(() => faults.some(({ kind }) => kind === 'disk-hang'))
}

function withWatcher(plan: WorldPlan): WorldPlan {
  const hasClients = plan.mqttClients !== undefined || plan.users !== undefined
  return hasClients && plan.seed % 3 === 0 ? { ...plan, isWatched: true } : plan
}

function drawInAnyMode(seed: number, families: readonly FaultFamily[]): WorldPlan {
  const random = new Random(Math.imul(seed, 0x9e3779b1) ^ 0x5eed)
  // Small clusters find most bugs and run fastest; large ones find the rest.
  const isAboutHistory = families.includes('history')
  const isAboutMqtt = families.includes('mqtt')
  const isAboutGroups = families.includes('groups')
  const serverCount =
    isAboutHistory || isAboutGroups || families.includes('rooms')
      ? 2 + random.below(4)
      : isAboutMqtt
        ? 3 + random.below(4)
        : random.chance(0.7)
          ? 2 + random.below(6)
          : 2 + random.below(14)
  // A mix with power failures but no partitions focuses on disks.
  const isAboutDisks =
    isAboutHistory || isAboutGroups || (families.includes('blackout') && !families.includes('partition'))
  const disks = isAboutDisks
    ? random.pick(['none', 'some', 'all', 'all', 'all', 'all'] as const)
    : random.pick(['none', 'none', 'none', 'some', 'all'] as const)
  const servers = drawServers(random, serverCount, disks, families.length > 0)
  // Wall-clock faults occur only in mixes that also have partitions.
  const calendars = families.includes('partition') && drawsCalendars(seed)
  const clients = drawClients(random, servers)
  const balanced = isAboutHistory ? [] : drawBusyServers(seed, servers)
  const partitions = random.chance(families.includes('strict') ? 0.2 : isAboutHistory ? 0.5 : 0.7)
    ? 'brief'
    : random.chance(isAboutHistory ? 0.7 : 0.9)
      ? 'any'
      : 'long'
  const harmMs = partitions === 'long' ? 20_000 + random.below(3) * 5_000 : 5_000 + random.below(4) * 1_000
  const isFar = families.includes('far')
  const forgets = !isFar && !isAboutHistory && partitions === 'brief' && drawsSessionExpiry(seed)
  const people = drawUsers(seed, servers, families.includes('visits') ? 1 : usualShareWithUsers, harmMs - 500)
  const members = families.includes('visits') && !forgets ? drawMembers(seed, servers, harmMs) : undefined
  // Runs with intermittently connected users get no `room/` topic clients, because the users' backlogs are checked
  // against all messages in the log.
  const hasRooms = !forgets && people.users.length === 0 && new Random(seed ^ 0x400e).chance(0.25)
  const named = drawWindows(seed, drawNames(seed, [...clients, ...balanced]))
  const context: FaultContext = { servers, clients, fromMs: 1_500, toMs: harmMs, partitions, disks }
  const longLines = forgets || families.length === 0 ? [] : drawOversizedMessages(seed, named, context)
  const upgraded = families.includes('restart') && !isAboutHistory ? drawUpgraded(seed, servers) : []
  const rushes = forgets || families.length === 0 ? noRushes : drawRush(seed, context, families)
  const faults = withMore(
    drawFaults(random, context, families),
    [
      ...(calendars ? drawCalendars(new Random(seed ^ 0xca1f), context) : []),
      ...(families.includes('restart') ? drawForeign(seed, context) : []),
      ...(families.includes('partition') ? drawHangs(seed, context) : []),
      ...(families.includes('leave') ? drawDrained(seed, context) : []),
      ...(families.includes('disk-full') && !forgets ? drawDiskHangs(seed, context) : []),
      ...longLines,
      ...(families.length > 0 ? drawWindowStalls(seed, context, named) : []),
      ...rushes.faults,
      ...(upgraded.length > 0 ? drawUpgrade(new Random(seed ^ 0x1e7e1), upgraded, context) : []),
    ],
    context,
  )
  const twins = families.length > 0 ? drawTwins(seed, context, faults) : []
  const rooms = drawRooms(new Random(seed ^ 0x4005), harmMs)
  const plan: WorldPlan = {
    seed,
    servers: withOldSoftware(upgraded, calendars ? withSkewedWallClocks(seed, servers) : servers),
    clients: [
      ...withLineLimits(named, longLines),
      ...drawVisitors(seed, servers),
      ...drawTopics(seed, servers, harmMs),
      ...(people.users.some(({ durable }) => durable !== undefined) ? drawPublishers(seed, servers) : []),
    ],
    ...(people.users.length > 0 ? { users: people.users } : {}),
    ...(members === undefined ? {} : { members }),
    ...(hasRooms
      ? {
          rooms: withPublishRules(
            seed,
            {
              ...withPlaceholderRules(seed, rooms),
              ...drawInboxes(seed),
              ...drawReplays(seed),
              ...drawEventSource(seed),
            },
            harmMs,
          ),
        }
      : {}),
    ...(balanced.length > 0 ? { balance: true } : {}),
    faults: [...faults, ...twins].sort((a, b) => a.atMs - b.atMs),
    network: isFar
      ? drawHighLatencyLinks(seed)
      : {
          latencyMs: [random.between(1, 10), random.between(10, 20)],
          jitter: random.pick([0, 0.2, 1, 3]),
        },
    maxChildren: random.pick([2, 3, 8]),
    timing: drawTiming(seed),
    limits: {
      ...drawLimits(random),
      ...(random.chance(0.12) ? { batchEntries: random.pick([2, 7]) } : {}),
      ...drawSnapshotRows(seed),
      ...(forgets ? { sessionLifetimeMs } : {}),
      ...people.limits,
      ...rushes.limits,
      ...(hasRooms ? drawRetainedBytes(seed) : {}),
    },
    ...(rushes.faults.length > 0 ? { wholeChunks: true } : {}),
    ...(disks === 'none' ? {} : { diskPaceMs: random.pick(diskPacesMs) }),
    codec: random.chance(0.1),
    harmMs: forgets ? harmMs + 2 * sessionLifetimeMs : harmMs,
    // Allow more time for recovery on high-latency links. A client with a flow-control window of 4 reads only that many
    // messages per round trip, which can be fewer than 10 per second.
    healWithinMs: isFar ? (named.some(({ window }) => window === 4) ? 600_000 : 120_000) : 30_000,
  }
  if (isAboutHistory) return withHistory(plan, context)
  if (families.includes('absences')) return withAbsences(plan)
  if (isAboutGroups) return withGroups(plan)
  if (families.includes('rooms')) return withOccupants(plan)
  if (isAboutMqtt)
    return families.includes('quotas')
      ? withQuotas(withMqtt(plan))
      : withPipelining(withLateAcknowledgements(withServerOutage(withSmallBacklogs(withMqtt(plan)))))
  return families.includes('tokens') ? withTokens(plan) : plan
}

/** Longer than any client is offline, so that no live client's session expires. */
const sessionLifetimeMs = 9_000

/** Whether the run continues after the faults until the sessions of dead clients expire. */
function drawsSessionExpiry(seed: number): boolean {
  return new Random(seed ^ 0xf03e7).chance(0.03)
}

/** Whether the run has wall clocks that jump by days, and suspended machines. */
function drawsCalendars(seed: number): boolean {
  return new Random(seed ^ 0xca1e).chance(0.25)
}

function withMore(
  faults: readonly Fault[],
  more: readonly Fault[],
  { servers, partitions }: FaultContext,
): Fault[] {
  const all = [...faults, ...more].sort((a, b) => a.atMs - b.atMs)
  if (partitions !== 'brief' || more.length === 0) return all
  return withBriefPartitions(all, new Set(servers.map((server) => server.name)), longestPartitionMs)
}

/** In some runs, a server is replaced by an incompatible version. */
function drawForeign(seed: number, context: FaultContext): Fault[] {
  const random = new Random(seed ^ 0xf04e1e)
  return random.chance(0.1) ? drawForeignServers(random, context) : []
}

/** In some runs, servers are drained. */
function drawDrained(seed: number, context: FaultContext): Fault[] {
  const random = new Random(seed ^ 0xd4a1)
  return random.chance(0.15) ? drawDrains(random, context) : []
}

/** In some runs, servers start with old software and are upgraded. Returns their names. */
function drawUpgraded(seed: number, servers: readonly ServerPlan[]): string[] {
  const random = new Random(seed ^ 0x1e7e)
  return random.chance(0.1) ? servers.map(({ name }) => name).filter(() => random.chance(0.7)) : []
}

function withOldSoftware(old: readonly string[], servers: readonly ServerPlan[]): ServerPlan[] {
  return servers.map((server) => (old.includes(server.name) ? { ...server, speaks: oldLevel } : server))
}

interface RushesDrawn {
  readonly faults: readonly Fault[]
  readonly limits: Partial<Limits>
}

const noRushes: RushesDrawn = { faults: [], limits: {} }

/** In some runs, clients publish in bursts. */
function drawRush(seed: number, context: FaultContext, families: readonly FaultFamily[]): RushesDrawn {
  const random = new Random(seed ^ 0x2054)
  if (!random.chance(0.15)) return noRushes
  const faults = drawRushes(random, context, families.includes('pause'))
  return faults.length === 0 ? noRushes : { faults, limits: drawRushLimits(random) }
}

/** In some runs, connections to the clock hang silently. */
function drawHangs(seed: number, context: FaultContext): Fault[] {
  const random = new Random(seed ^ 0xc10c4)
  return random.chance(0.15) ? drawClockHangs(random, context) : []
}

/** The line limit of some subscribers. Ordinary messages are shorter. */
const mostLineBytes = 500

/**
 * In some runs, messages exceed a subscriber's line limit. Only anonymous subscribers get one, because the backlog
 * checker does not model skipped lines.
 */
function drawOversizedMessages(seed: number, clients: readonly ClientPlan[], context: FaultContext): Fault[] {
  const random = new Random(seed ^ 0x10c71)
  if (!random.chance(0.1)) return []
  const publishers = clients.filter(
    ({ program, publishEveryMs }) => program !== 'plain' && publishEveryMs !== undefined,
  )
  const readers = clients.filter(({ program, username }) => program === 'library' && username === undefined)
  return readers.length === 0 ? [] : drawLongLineFaults(random, publishers, mostLineBytes, context)
}

/** Gives every second anonymous library client the line limit. */
function withLineLimits(clients: readonly ClientPlan[], longLines: readonly Fault[]): ClientPlan[] {
  if (longLines.length === 0) return [...clients]
  let readers = 0
  return clients.map((client) =>
    client.program === 'library' && client.username === undefined && readers++ % 2 === 0
      ? { ...client, mostLineBytes }
      : client,
  )
}

/** Starts some machines with wall clocks that are days off. */
function withSkewedWallClocks(seed: number, servers: readonly ServerPlan[]): ServerPlan[] {
  const random = new Random(seed ^ 0xca1d)
  const dayMs = 86_400_000
  return servers.map((server) =>
    random.chance(0.4)
      ? { ...server, skewMs: server.skewMs + random.pick([-3 * dayMs, 2 * dayMs, 3 * dayMs]) }
      : server,
  )
}

/**
 * In some runs, the reconnect delay or the delivery interval is set. In others, a turn's budget is so small that even
 * the work of a simulated cluster takes several turns.
 */
function drawTiming(seed: number): Partial<Timing> {
  const random = new Random(seed ^ 0x71e5)
  if (random.chance(0.07)) return { timeBeforeReconnectMs: 300 }
  if (random.chance(0.07)) return { deliverEveryMs: 40 }
  return random.chance(0.2) ? { turnUs: random.pick([30, 300]) } : {}
}

/** In half of the runs, snapshots are split into many parts, as with a hundred thousand users. */
function drawSnapshotRows(seed: number): Partial<Limits> {
  const random = new Random(seed ^ 0x5a4b5)
  return random.chance(0.5) ? { snapshotRows: random.pick([1, 3]) } : {}
}

/** In some runs, retention is short, so that a client that returns late must be told of a gap. */
function drawLimits(random: Random): Partial<Limits> {
  if (random.chance(0.75)) return {}
  if (random.chance(0.6)) return { retentionMs: random.pick([1_500, 3_000, 5_000]) }
  return { retentionBytes: random.pick([4_000, 20_000, 60_000]) }
}

function drawServers(
  random: Random,
  count: number,
  disks: 'none' | 'some' | 'all',
  mayFound: boolean,
): ServerPlan[] {
  const servers: ServerPlan[] = []
  const shape = random.pick(['star', 'chain', 'mixed'] as const)
  const lateShare = random.pick([0.15, 0.15, 0.15, 0.6])
  const founders = mayFound && random.chance(0.12) ? 2 + random.below(2) : 1
  for (let i = 0; i < count; i++) {
    // Most servers join before the faults begin, and some during them.
    const startAtMs =
      i === 0
        ? 0
        : Math.floor(random.chance(lateShare) ? random.between(1_500, 5_500) : random.between(50, 900))
    // Usually pick a parent that starts before this server. In a long chain of servers that each wait for their parent,
    // some would give up and found separate trees.
    const there = servers.filter((server) => server.startAtMs <= startAtMs || random.chance(0.05))
    const above =
      shape === 'star' ? there[0] : shape === 'chain' ? there.at(-1) : there[random.below(there.length)]
    // Several servers found separate trees, each with the first server as a remembered contact.
    const founds = i > 0 && i < founders
    servers.push({
      name: `s${i}`,
      remote: founds ? undefined : above?.name,
      ...(founds ? { contacts: ['s0'] } : {}),
      startAtMs,
      skewMs: random.chance(0.2) ? Math.floor(random.between(-2_000, 2_000)) : 0,
      ...(disks === 'all' || (disks === 'some' && random.chance(0.5)) ? { disk: true } : {}),
    })
  }
  return servers
}

function drawClients(random: Random, servers: readonly ServerPlan[]): ClientPlan[] {
  const names = servers.map((server) => server.name)
  const count = 2 + random.below(Math.min(5, servers.length + 1))
  const clients: ClientPlan[] = []
  for (let i = 0; i < count; i++) {
    const own = random.pick(names)
    clients.push({
      name: `c${i}`,
      program: random.chance(0.5) ? 'library' : 'independent',
      servers: [own, ...names.filter((name) => name !== own)],
      startAtMs: Math.floor(random.between(200, 1_400)),
      ackLevel: random.pick(ackLevels),
      publishEveryMs: random.chance(0.8) ? random.pick([40, 100, 300]) : undefined,
    })
  }
  return [...clients, ...drawPlainClients(random, names)]
}

/** In some runs, many clients connect to one or two servers, which have to rebalance them. */
function drawBusyServers(seed: number, servers: readonly ServerPlan[]): ClientPlan[] {
  const random = new Random(seed ^ 0xba1a)
  if (!random.chance(0.2)) return []
  const names = servers.map((server) => server.name)
  const popular = names.slice(0, 1 + random.below(2))
  return Array.from({ length: 6 + random.below(12) }, (_, i): ClientPlan => {
    const own = random.pick(popular)
    const program = random.pick(['library', 'independent', 'plain'] as const)
    return {
      name: `b${i}`,
      program,
      servers: [own, ...names.filter((name) => name !== own)],
      startAtMs: Math.floor(random.between(200, 1_400)),
      ackLevel: random.pick(ackLevels),
      publishEveryMs: random.chance(0.3) ? 300 : undefined,
      ...(program === 'plain' && random.chance(0.5) ? { username: `user${i}` } : {}),
    }
  })
}

/** In some runs, library clients log in as named users. */
function drawNames(seed: number, clients: readonly ClientPlan[]): ClientPlan[] {
  const random = new Random(seed ^ 0x4a3e)
  if (!random.chance(0.3)) return [...clients]
  return clients.map((client) =>
    client.program === 'library' && random.chance(0.6)
      ? { ...client, username: `owner-of-${client.name}` }
      : client,
  )
}

/** In some runs, library clients use a receive window instead of pausing their sockets. */
function drawWindows(seed: number, clients: readonly ClientPlan[]): ClientPlan[] {
  const random = new Random(seed ^ 0x3147d0)
  if (!random.chance(0.25)) return [...clients]
  return clients.map((client) =>
    client.program === 'library' && random.chance(0.7)
      ? { ...client, window: random.pick([4, 16, 64]) }
      : client,
  )
}

/** Clients with a receive window stop reading for a while. */
function drawWindowStalls(seed: number, context: FaultContext, clients: readonly ClientPlan[]): Fault[] {
  const random = new Random(seed ^ 0x1d1e)
  const pages = clients.filter(({ window }) => window !== undefined)
  return pages.length === 0
    ? []
    : Array.from({ length: 1 + random.below(3) }, () => drawStall(random, context, pages))
}

/** In some runs, extra clients try to log in at all servers. */
function drawVisitors(seed: number, servers: readonly ServerPlan[]): ClientPlan[] {
  const random = new Random(seed ^ 0x1091)
  if (!random.chance(0.2)) return []
  const names = servers.map((server) => server.name)
  return ['v1', 'v2'].slice(random.below(2)).map((name) => ({
    name,
    program: 'visitor',
    servers: names,
    startAtMs: Math.floor(random.between(200, 3_000)),
    ackLevel: 'logged',
    publishEveryMs: undefined,
  }))
}

/** Some runs also have plain clients. Some of those register a name, perhaps the same one. */
function drawPlainClients(random: Random, names: readonly string[]): ClientPlan[] {
  const clients: ClientPlan[] = []
  for (let i = random.chance(0.5) ? 1 + random.below(3) : 0; i > 0; i--) {
    const own = random.pick(names)
    clients.push({
      name: `p${i}`,
      program: 'plain',
      servers: [own, ...names.filter((name) => name !== own)],
      startAtMs: Math.floor(random.between(200, 3_000)),
      ackLevel: 'logged',
      publishEveryMs: random.chance(0.7) ? random.pick([40, 100, 300]) : undefined,
      ...(random.chance(0.5) ? { username: random.pick(['ann', 'ben']) } : {}),
    })
  }
  return clients
}
