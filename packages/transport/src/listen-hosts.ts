/** The addresses on which a server or clock listens: loopback, unless it is given another one. */
import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import { isLocalhost, isLoopbackHost } from '@jwp/protocol'

/** Undefined stands for all interfaces. */
export type ListenHosts = readonly string[] | undefined

/** Programs resolve `localhost` to either of these. */
const ipv6Loopback = '::1'
const loopback = ['127.0.0.1', ipv6Loopback]

/** The errors with which a machine without IPv6 refuses `::1`. */
const withoutIpv6 = ['EADDRNOTAVAIL', 'EAFNOSUPPORT']
const maxAttempts = 10

/**
 * A process that advertises a network address listens on all interfaces, since that address may be a forwarded one.
 * @param bindHost the value of `--bind`
 * @param advertisedHost the host at which others are told to reach the process
 */
export function listenHostsOf(bindHost: string | undefined, advertisedHost = 'localhost'): ListenHosts {
  if (bindHost === 'localhost') return loopback
  if (bindHost !== undefined) return [bindHost]
  if (isLocalhost(advertisedHost)) return loopback
  return isLoopbackHost(advertisedHost) ? [...loopback, advertisedHost] : undefined
}

export function reachesNetwork(hosts: ListenHosts): boolean {
  return hosts === undefined || !hosts.every(isLoopbackHost)
}

/**
 * Listens on one port at all of the addresses, or at none.
 * @param port 0: any that is free at all of them
 * @throws EADDRINUSE, EACCES or EADDRNOTAVAIL
 */
export async function listenOnAll(hosts: ListenHosts, port: number, create: () => Server): Promise<Server[]> {
  for (let attempt = 1; ; attempt++) {
    const servers: Server[] = []
    try {
      for (const host of hosts ?? [undefined]) {
        const chosen = (servers[0]?.address() as AddressInfo | undefined)?.port ?? port
        const server = await listenOn(create(), host, chosen).catch((error: NodeJS.ErrnoException) => {
          if (servers.length === 0 || host !== ipv6Loopback || !withoutIpv6.includes(error.code!)) throw error
        })
        if (server !== undefined) servers.push(server)
      }
      return servers
    } catch (error) {
      for (const server of servers) server.close()
      // The system chose the port for the first address alone.
      if (port !== 0 || servers.length === 0 || attempt === maxAttempts) throw error
    }
  }
}

async function listenOn(server: Server, host: string | undefined, port: number): Promise<Server> {
  // The system caps the backlog. With Node's 511, a fleet that reconnects at once waits for TCP's retransmissions.
  await once(server.listen({ port, host, backlog: 65_535 }), 'listening')
  return server
}
