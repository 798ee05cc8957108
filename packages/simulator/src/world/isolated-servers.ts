/**
 * Plays the operator after the faults end. The cluster can only merge into one tree if every fragment knows a live
 * address outside itself, so servers that know none are restarted with a working address. If all live servers have
 * moved or are new, clients may know none of them, so the first server, whose address every client has, is restarted.
 */
import type { ServerProcess } from './processes/server-process.js'
import type { World } from './world.js'

/** @returns the names of the servers that had to be started again */
export function introduceUnknownServers(world: World): string[] {
  const introduced: string[] = []
  const first = world.plan.servers[0]?.name
  const planned = new Set(world.plan.servers.map(({ name }) => name))
  const isWhereItWas = ({ host, options }: ServerProcess): boolean =>
    planned.has(host) && options.address.host === host
  if (first !== undefined && !world.alive().some(isWhereItWas) && world.alive().length > 0) {
    world.startServer(first, { remote: world.alive()[0]!.host })
    introduced.push(first)
  }
  const groups = connectedComponents(world.alive())
  groups.sort((a, b) => b.length - a.length)
  const [main, ...unknown] = groups
  for (const server of unknown.flat()) {
    server.crash()
    world.startServer(server.host, { remote: main![0]!.host })
    introduced.push(server.host)
  }
  return introduced
}

/** Groups live servers into connected components. Two are connected if one knows the other's address. */
function connectedComponents(alive: readonly ServerProcess[]): ServerProcess[][] {
  const groupOf = new Map<string, Set<ServerProcess>>()
  for (const server of alive) groupOf.set(server.host, new Set([server]))
  const hostAt = new Map(alive.map(({ host, options }) => [endpointOf(options.address), host]))
  for (const server of alive) {
    for (const host of hostsKnownTo(server, hostAt)) {
      const mine = groupOf.get(server.host)!
      const theirs = groupOf.get(host)
      if (theirs === undefined || theirs === mine) continue
      for (const member of theirs) {
        mine.add(member)
        groupOf.set(member.host, mine)
      }
    }
  }
  return [...new Set(groupOf.values())].map((group) => [...group])
}

/**
 * The hosts through which this server links its tree to others: its children, and those whose current address it would
 * try. A server that has a parent tries none itself, but reports the address of its configured parent towards the root.
 */
function hostsKnownTo(server: ServerProcess, hostAt: ReadonlyMap<string, string>): string[] {
  const { role, childIds, contacts } = server.core.inspect()
  const { remote, disk } = server.options
  const known = childIds.map((id): string => id.slice(0, id.lastIndexOf('#')))
  // A server with neither a configured parent nor a disk does not use the contacts from before its restart.
  const asked = remote === undefined && disk === undefined ? contacts() : server.contacts
  const addresses = role === 'child' ? [] : [...asked]
  if (remote !== undefined) addresses.push(remote)
  for (const address of addresses) {
    const host = hostAt.get(endpointOf(address))
    if (host !== undefined) known.push(host)
  }
  return known
}

const endpointOf = ({ host, port }: { host: string; port: number }): string => `${host}:${port}`
