/**
 * Minimises a failing run while it still fails: a shorter fault phase, then fewer faults, clients and servers. The
 * result's trace is short enough to read.
 */
import type { Fault } from '../faults/fault.js'
import type { TwinFault } from '../faults/twin-fault.js'
import type { UserPlan, WorldPlan } from './world-plan.js'

/**
 * @param fails whether a run of this plan still violates the guarantee in question
 * @param maxRuns the limit on calls of `fails`, each of which is a whole run
 * @returns the smallest failing plan found; `plan` itself if nothing could be removed
 */
export function shrinkPlan(plan: WorldPlan, fails: (plan: WorldPlan) => boolean, maxRuns: number): WorldPlan {
  let smallest = plan
  let runs = 0
  const tryPlan = (candidate: WorldPlan): boolean => {
    if (runs >= maxRuns) return false
    runs++
    if (!fails(candidate)) return false
    smallest = candidate
    return true
  }
  for (;;) {
    const before = smallest
    for (const share of faultPhaseShares) if (tryPlan(withFaultPhase(smallest, share * before.harmMs))) break
    dropPieces(smallest.faults, (faults) => tryPlan({ ...smallest, faults }))
    dropPieces(smallest.clients, (clients) => clients.length > 0 && tryPlan({ ...smallest, clients }))
    dropPieces(smallest.mqttClients ?? [], (mqttClients) => tryPlan({ ...smallest, mqttClients }))
    dropPieces(smallest.workers ?? [], (workers) => tryPlan({ ...smallest, workers }))
    dropPieces(smallest.occupants ?? [], (occupants) => tryPlan({ ...smallest, occupants }))
    dropPieces(smallest.phones ?? [], (phones) => tryPlan({ ...smallest, phones }))
    dropPieces(visitsOf(smallest.users), (visits) => tryPlan({ ...smallest, users: usersOf(visits) }))
    dropPieces(smallest.servers, (servers) => {
      const candidate = withServers(smallest, servers)
      return candidate !== undefined && tryPlan(candidate)
    })
    if (smallest === before || runs >= maxRuns) return smallest
  }
}

/** The fractions of the fault phase to try, shortest first. */
const faultPhaseShares = [0.25, 0.5, 0.75]

function withFaultPhase(plan: WorldPlan, ms: number): WorldPlan {
  const harmMs = Math.ceil(ms)
  return { ...plan, harmMs, faults: plan.faults.filter(({ atMs }) => atMs < harmMs) }
}

type Visit = readonly [user: UserPlan, visit: UserPlan['visits'][number]]

function visitsOf(users: readonly UserPlan[] = []): Visit[] {
  return users.flatMap((user) => user.visits.map((visit): Visit => [user, visit]))
}

function usersOf(visits: readonly Visit[]): UserPlan[] {
  const users = [...new Set(visits.map(([user]) => user))]
  return users.map((user) => ({
    ...user,
    visits: visits.filter(([other]) => other === user).map(([, visit]) => visit),
  }))
}

/**
 * Tries to remove halves, quarters and so on, down to single items. If few are left, tries each item alone, which can
 * still fail because every removal changes the whole run.
 */
function dropPieces<Item>(items: readonly Item[], holds: (kept: readonly Item[]) => boolean): void {
  let kept = items
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let start = 0; start < kept.length;) {
      const without = [...kept.slice(0, start), ...kept.slice(start + size)]
      if (holds(without)) kept = without
      else start += size
    }
  }
  if (kept.length > 1 && kept.length <= maxItemsTriedAlone) items.find((item) => holds([item]))
}

/** With at most this many items left, each is tried alone. */
const maxItemsTriedAlone = 8

const isTwin = (fault: Fault): fault is TwinFault => fault.kind === 'twin'

/** The plan with these servers only, or undefined if a client would be left without a server to go to. */
function withServers(plan: WorldPlan, servers: WorldPlan['servers']): WorldPlan | undefined {
  const names = new Set(servers.map((server) => server.name))
  const founds = servers.some((server) => server.remote === undefined)
  const allJoin = servers.every((server) => server.remote === undefined || names.has(server.remote))
  if (!founds || !allJoin) return undefined
  const withoutOthers = <Client extends { readonly servers: readonly string[] }>(client: Client): Client => ({
    ...client,
    servers: client.servers.filter((name) => names.has(name)),
  })
  const clients = plan.clients.map(withoutOthers)
  const visits = visitsOf(plan.users).map(([user, visit]): Visit => [user, withoutOthers(visit)])
  const faults = plan.faults.map((fault): Fault => (fault.kind === 'twin' ? withoutOthers(fault) : fault))
  const mqttClients = plan.mqttClients?.map(withoutOthers)
  const workers = plan.workers?.map(withoutOthers)
  const occupants = plan.occupants?.map(withoutOthers)
  const phones = plan.phones?.map(withoutOthers)
  const allClients = [
    ...(phones ?? []),
    ...(occupants ?? []),
    ...clients,
    ...(mqttClients ?? []),
    ...(workers ?? []),
    ...visits.map(([, visit]) => visit),
    ...faults.filter(isTwin),
  ]
  if (allClients.some((client) => client.servers.length === 0)) return undefined
  return {
    ...plan,
    servers,
    clients,
    faults,
    ...(mqttClients === undefined ? {} : { mqttClients }),
    ...(workers === undefined ? {} : { workers }),
    ...(occupants === undefined ? {} : { occupants }),
    ...(phones === undefined ? {} : { phones }),
    ...(plan.users === undefined ? {} : { users: usersOf(visits) }),
  }
}
