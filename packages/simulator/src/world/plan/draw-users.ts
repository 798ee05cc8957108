/**
 * Generates named users that connect and disconnect. Uses its own random generators, so that the rest of the plan does
 * not depend on it.
 */
import { Random } from '@jwp/protocol'
import type { Limits } from '@jwp/server/core'
import { filters } from './draw-topics.js'
import type { ServerPlan, UserPlan, VisitPlan } from './world-plan.js'

export interface UsersDrawn {
  readonly users: readonly UserPlan[]
  readonly limits: Partial<Limits>
}

/**
 * @param share the probability that the run has such users
 * @param toMs the latest time at which one connects
 */
export function drawUsers(
  seed: number,
  servers: readonly ServerPlan[],
  share: number,
  toMs: number,
): UsersDrawn {
  const random = new Random(Math.imul(seed, 0x2c1b3c6d) ^ 0x9e091e)
  if (!random.chance(share)) return { users: [], limits: {} }
  const names = servers.map((server) => server.name)
  const count = 1 + random.below(5)
  const users = Array.from({ length: count }, (_, k): UserPlan => {
    const name = `visitor${k}`
    return { name, visits: withLibrary(seed, k, drawVisits(random, names, toMs)) }
  })
  const offline = random.pick(['missed', 'missed', 'missed', 'missed', 'all', 'all', 'none'] as const)
  const limits = { offline, backlogMs: random.pick([0, 2_000, 86_400_000]) }
  const devices = drawDevices(seed, names, users, toMs)
  return { users: [...users, ...devices.users], limits: { ...limits, ...devices.limits } }
}

/** In half of the runs, some confirming clients use `@jwp/client`. */
function withLibrary(seed: number, k: number, visits: readonly VisitPlan[]): VisitPlan[] {
  const random = new Random(Math.imul(seed, 31) ^ (0x11b + k))
  const share = seed % 2 === 0 ? 0 : 0.6
  return visits.map((visit) =>
    visit.program === 'careful' && random.chance(share) ? { ...visit, program: 'library' } : visit,
  )
}

/**
 * In some runs, users have devices that connect independently. Some of those runs have a short retention, so that
 * offline devices expire.
 */
function drawDevices(
  seed: number,
  servers: readonly string[],
  users: readonly UserPlan[],
  toMs: number,
): UsersDrawn {
  const random = new Random(Math.imul(seed, 37) ^ 0xde71ce)
  if (!random.chance(0.4)) return { users: [], limits: {} }
  const limits = random.chance(0.4) ? { retentionMs: 1_000, backlogMs: random.pick([0, 1_500]) } : {}
  const devices = users.flatMap(({ name: of }) =>
    ['phone', 'desktop']
      .filter(() => random.chance(0.5))
      .map((name) => ({
        name: `${of}-${name}`,
        device: { of, name },
        ...drawDurable(seed, `${of}-${name}`, toMs),
        // Plain clients cannot identify a device.
        visits: drawVisits(random, servers, toMs).map((visit): VisitPlan => {
          const program = random.chance(0.4) ? 'library' : 'careful'
          return { ...visit, program }
        }),
      })),
  )
  return { users: devices, limits: devices.length === 0 ? {} : limits }
}

/** In some runs, devices have durable subscriptions. */
function drawDurable(seed: number, device: string, toMs: number): Pick<UserPlan, 'durable'> {
  const random = new Random(Math.imul(seed, 41) ^ 0xd04ab1e)
  if (!random.chance(0.6)) return {}
  for (let k = 0; k < device.length; k++) random.below(device.charCodeAt(k))
  const own = filters.filter(() => random.chance(0.25))
  if (own.length === 0) return {}
  const ends = { atMs: Math.floor(random.between(1_000, toMs)), filter: random.pick(own) }
  return { durable: { filters: own, ...(random.chance(0.4) ? { ends } : {}) } }
}

function drawVisits(random: Random, names: readonly string[], toMs: number): VisitPlan[] {
  const visits: VisitPlan[] = []
  const isRestless = random.chance(0.4)
  let atMs = random.between(200, 1_500)
  while (atMs < toMs) {
    const own = random.pick(names)
    const staysMs = Math.floor(isRestless ? random.between(20, 800) : random.between(300, 4_000))
    const awayMs = random.chance(0.15) ? -random.between(0, staysMs) : drawAbsence(random, isRestless)
    visits.push({
      program: random.chance(0.6) ? 'careful' : 'plain',
      servers: [own, ...names.filter((name) => name !== own)],
      startAtMs: Math.floor(atMs),
      staysMs,
      ends: random.chance(0.4) ? 'logout' : 'kill',
    })
    atMs += staysMs + awayMs
  }
  return visits.map((visit, k) => {
    // The user's last client stays connected.
    if (k < visits.length - 1) return visit
    const { program, servers, startAtMs, ends } = visit
    return { program, servers, startAtMs, ends }
  })
}

/** A user's offline time: usually long enough for servers to notice, and sometimes shorter. */
function drawAbsence(random: Random, isRestless: boolean): number {
  return random.chance(isRestless ? 0.6 : 0.2) ? random.between(0, 100) : random.between(100, 3_000)
}
