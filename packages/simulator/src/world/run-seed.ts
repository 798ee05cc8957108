/** Runs one simulation from start to end: the fault phase, recovery, and the final checks. */
import type { Platform } from '@jwp/protocol'
import { introduceUnknownServers } from './isolated-servers.js'
import { Judge, type Verdict } from './checks/judge.js'
import { whyNotConverged } from './checks/convergence.js'
import { whyGroupsAreBusy } from './checks/groups-at-rest.js'
import { whyTooManyClients } from './checks/memory.js'
import { whyRoomsAreWrong } from './checks/room-presence.js'
import { whyPresenceIsWrong } from './checks/online-users.js'
import type { FaultFamily } from './faults/draw-faults.js'
import type { Observer } from './observers.js'
import { drawPlan } from './plan/draw-plan.js'
import type { Violation } from './checks/violation.js'
import { hasUsers, type WorldPlan } from './plan/world-plan.js'
import { keepAliveMs } from './processes/mqtt/mqtt-client.js'
import { outnumberedGraces, simulatedTiming } from './simulated-timing.js'
import { World } from './world.js'

export interface RunResult extends Verdict {
  readonly plan: WorldPlan
  /** Servers that knew no living server and had to be started again. */
  readonly introduced: number
  /** The time from the end of the faults until the cluster converged. */
  readonly healedInMs: number
  readonly elapsedMs: number
}

/**
 * How long the cluster must stay converged. With a short retention it is longer, so that the log's size can be checked.
 */
const steadyMs = 500
const steadyWithRetentionMs = 3_000
/** A server that still wants to move clients does so within this time. */
const calmMs = 3_000
/** An entry in flight reaches all servers within this share of the recovery limit. Both grow with link latency. */
const inFlightShare = 0.1
/** After convergence, presence settles within a heartbeat timeout and a membership sweep. */
const presenceWithinMs = 1_500
/**
 * A consumer group counts as stalled if no job starts within this time. It exceeds every job, lease and backoff, but is
 * shorter than the interval of the job dispatcher's periodic sweep, which would hide a stall.
 */
const nextJobWithinMs = 10_000
/** The cursors of idle MQTT sessions and groups follow the log this often. */
const idleCursorsEveryMs = 30_000
/** A short lease has expired, and its watchers have been told, within this time. */
const leaseEndMs = 6_000

/** After this time, every fragment of the cluster has a root. Servers with an empty log wait longest. */
const foundingMs = 9_000

export function runSeed(
  seed: number,
  families: readonly FaultFamily[],
  platform: Platform,
  watch?: (world: World) => Observer,
): RunResult {
  return runPlan(drawPlan(seed, families), platform, watch)
}

/** `watch` may add an observer, such as a transcript. */
export function runPlan(plan: WorldPlan, platform: Platform, watch?: (world: World) => Observer): RunResult {
  const { judge, world } = worldOf(plan, platform)
  if (watch !== undefined) world.observe(watch(world))
  world.advance(plan.harmMs)
  return healAndCheck(world, judge)
}

/** Returns the first violation, or undefined if there is none. Faster than a full run, since it stops early. */
export function firstViolation(plan: WorldPlan, platform: Platform): Violation | undefined {
  const { judge, world } = worldOf(plan, platform)
  const isBroken = (): boolean => judge.violations.length > 0
  if (!world.advanceUntil(isBroken, plan.harmMs)) healAndCheck(world, judge)
  return judge.violations[0]
}

function worldOf(plan: WorldPlan, platform: Platform): { judge: Judge; world: World } {
  const judge = new Judge()
  const world = new World(plan, platform, judge.observers)
  judge.watch(world)
  return { judge, world }
}

/**
 * The time limit for recovery after the faults. It is doubled if the only ones still behind are clients with a
 * flow-control window of 4, since they read only four messages per round trip, however fast the cluster is. The
 * same goes for a client that withholds acknowledgements: each SUBSCRIBE repeats its retained values, which then wait
 * for its window to grow.
 */
function recoveryLimitMs(world: World): number {
  const { clients, mqttClients = [], healWithinMs } = world.plan
  const slowReaders = [
    ...clients.filter(({ window }) => window === 4),
    ...mqttClients.filter(({ withholds }) => withholds === true),
  ].map(({ name }) => name)
  const onlyTheyLag =
    whyNotConverged(world) !== undefined && whyNotConverged(world, slowReaders) === undefined
  return onlyTheyLag ? 2 * healWithinMs : healWithinMs
}

/** Ends the faults, waits for the cluster to converge, and runs the final checks. */
function healAndCheck(world: World, judge: Judge): RunResult {
  const { plan } = world
  const inFlightMs = inFlightShare * plan.healWithinMs
  world.heal()
  judge.harmIsOver()
  world.say('faults have ended')
  let introduced = introduce(world)
  const healsFromMs = world.elapsedMs
  const isDone = (): boolean => judge.violations.length > 0 || whyNotConverged(world) === undefined
  let isSteady = false
  while (!isSteady && judge.violations.length === 0) {
    const leftMs = healsFromMs + recoveryLimitMs(world) - world.elapsedMs
    if (leftMs <= 0) break
    if (!world.advanceUntil(isDone, Math.min(leftMs, foundingMs))) {
      // Look for isolated servers again. By now each fragment of the cluster has a root, and can merge only through the
      // addresses that this root knows.
      introduced += introduce(world)
      continue
    }
    world.advance(plan.limits?.retentionMs || plan.limits?.retentionBytes ? steadyWithRetentionMs : steadyMs)
    const hasBacklog = world.alive().some(({ core }) => core.inspect().hasArchivedBacklog())
    // Allow time for an entry in flight, such as a keep-alive for idle sessions. If a backlog was still being read from
    // the history, loop once more, since the convergence check cannot tell whether its last messages have arrived.
    isSteady = world.advanceUntil(() => whyNotConverged(world) === undefined, inFlightMs, 10) && !hasBacklog
  }
  const healedInMs = world.elapsedMs - healsFromMs
  if (isSteady && world.mqttClients.length > 0) awaitWills(world)
  // A server reserves quota for an entry before it is logged. Wait until the reservations for lost entries are
  // released.
  if (isSteady && world.greedyClients.length > 0) world.advance(10_000)
  if (isSteady && world.leaseClients.length > 0) world.advance(leaseEndMs)
  if (isSteady && world.workers.length > 0) awaitJobs(world)
  if (isSteady && world.occupants.length > 0) awaitRooms(world)
  if (hasUsers(plan) && isSteady) watchPresence(world, judge)
  if (plan.balance === true && isSteady) {
    judge.expectCalm()
    world.advance(calmMs)
  }
  if (isSteady) readHistory(world)
  // A connection that died before its CONNECT arrived is closed after 60 s.
  if (isSteady && world.mqttClients.length > 0)
    world.advanceUntil(() => whyTooManyClients(world) === undefined, 60_250)
  // Wait for convergence once more, since a periodic log entry that keeps idle sessions alive may be in flight.
  // A client that withholds acknowledgements may first need several doublings of its window, at 3 s each.
  const growthMs = plan.mqttClients?.some(({ withholds }) => withholds === true) === true ? 30_000 : 0
  if (isSteady) world.advanceUntil(() => whyNotConverged(world) === undefined, inFlightMs + growthMs, 10)
  judge.judgeEnd()
  return {
    ...judge.verdict(),
    plan,
    introduced,
    healedInMs,
    elapsedMs: world.elapsedMs,
  }
}

function readHistory(world: World): void {
  const reader = world.historyReader
  if (reader === undefined) return
  reader.readEverywhere()
  world.advanceUntil(() => reader.open === 0, world.plan.healWithinMs)
  world.advance(steadyMs)
}

/** Runs a healed world until every will is due and every subscriber has caught up. */
function awaitWills(world: World): void {
  const delayMs = 1_000 * Math.max(...world.mqttClients.map(({ plan }) => plan.willDelaySeconds ?? 0))
  const { willGraceMs } = world.servers[0]!.options.timing
  const homes = new Set(world.mqttClients.map(({ connections }) => connections.at(-1)?.server))
  // Include the greedy clients' servers. If such a client's disconnect was never logged, the root still counts its
  // server as having MQTT clients.
  for (const { server } of world.greedyClients) homes.add(server)
  const isOutnumbered = [...homes].filter((home) => home?.isAlive === false).length > world.alive().length
  world.advance(Math.max((isOutnumbered ? outnumberedGraces : 1) * willGraceMs, 1.5 * keepAliveMs) + delayMs)
  const arrived = (): number =>
    world.mqttClients.reduce((sum, { inbound }) => sum + inbound.arrived.length, 0)
  const untilMs = world.elapsedMs + world.plan.healWithinMs
  for (let before = -1; before < arrived() && world.elapsedMs < untilMs; world.advance(1_000))
    before = arrived()
}

/** Runs a healed world until its groups are at rest, or no longer make progress. */
function awaitJobs(world: World): void {
  const runs = (): number => world.workers.reduce((sum, worker) => sum + worker.runs.length, 0)
  const isOver = (): boolean => whyGroupsAreBusy(world) === undefined && whyNotConverged(world) === undefined
  const untilMs = world.elapsedMs + world.plan.healWithinMs
  while (!isOver() && world.elapsedMs < untilMs) {
    const before = runs()
    if (!world.advanceUntil(() => runs() > before || isOver(), nextJobWithinMs)) return
  }
  // The notice of the last missed jobs may still be on its way to the members.
  world.advance(steadyMs)
}

/**
 * Waits until all room memberships are correct, which takes a timeout for a member that died during a partition. Then
 * runs for one more grace period, so that the wrongful removal of a live member would show.
 */
function awaitRooms(world: World): void {
  const graceMs = 6_000
  world.advanceUntil(
    () => whyRoomsAreWrong(world) === undefined,
    2 * simulatedTiming.clientSilenceMs + graceMs,
  )
  world.advance(graceMs)
}

/** Checks that presence settles to the true state, and that the log then stops growing. */
function watchPresence(world: World, judge: Judge): void {
  // A redirected user that never arrives is reported as offline only after a timeout.
  world.advanceUntil(() => !isAnyUserMoving(world), simulatedTiming.movedWithinMs)
  world.advanceUntil(() => whyPresenceIsWrong(world) === undefined, presenceWithinMs)
  const connections = world.eventSources[0]?.connections
  world.advance(presenceWithinMs)
  // On high-latency links, the last entry may still be on its way down the tree.
  world.advanceUntil(() => whyNotConverged(world) === undefined, inFlightShare * world.plan.healWithinMs)
  const lastIndexes = (): number[] => world.alive().map((server) => server.core.inspect().lastIndex)
  let before = lastIndexes()
  world.advance(presenceWithinMs)
  // Start over if the server-sent events client has only now noticed a dead connection and reconnected, since its login
  // makes the log grow.
  if (world.eventSources[0]?.connections !== connections) return watchPresence(world, judge)
  const why = whyPresenceIsWrong(world)
  if (why !== undefined) judge.accuse('presence matches the connections', why)
  if (hasOnlyCursorsAfter(world, before)) {
    // Each idle MQTT session or consumer group may log one more cursor update. Wait for those, and then require the log
    // not to grow for a whole update interval.
    world.advance(idleCursorsEveryMs + presenceWithinMs)
    const level = levelOf(world)
    before = lastIndexes()
    world.advance(idleCursorsEveryMs + presenceWithinMs)
    // The feature level rises once, a minute after the tree has settled, and that may have been only now.
    if (levelOf(world) !== level) before = before.map((index) => index + 1)
  }
  const after = lastIndexes()
  if (world.plan.limits?.sessionLifetimeMs === undefined && before.join() !== after.join())
    judge.accuse('the log falls silent', `it grew from ${before.join(' ')} to ${after.join(' ')}`)
}

/**
 * Whether the logs have grown, but only by entries for MQTT sessions, consumer groups or a delayed rise of the feature
 * level.
 */
function hasOnlyCursorsAfter(world: World, lastIndexes: readonly number[]): boolean {
  const kinds = world.alive().flatMap(({ core }, k) => {
    const { lastIndex, entryAt } = core.inspect()
    const after = lastIndexes[k] ?? lastIndex
    return Array.from({ length: lastIndex - after }, (_, n) => entryAt(after + n + 1)?.kind)
  })
  return kinds.length > 0 && kinds.every((kind) => kind === 'session' || kind === 'group' || kind === 'level')
}

const levelOf = (world: World): number | undefined => world.alive()[0]?.core.inspect().levels().now

function isAnyUserMoving(world: World): boolean {
  const rows = world.alive().flatMap(({ core }) => core.inspect().presence().users)
  return rows.some(([, { moving }]) => moving !== undefined)
}

function introduce(world: World): number {
  const unknown = introduceUnknownServers(world)
  if (unknown.length > 0) world.say(`knew no living server, started again: ${unknown.join(' ')}`)
  return unknown.length
}
