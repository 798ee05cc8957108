/**
 * The environment variables of an autoscaled server. Secrets are not passed as arguments, which every user can see in
 * the process list.
 */
import type { Address, ClockAddresses } from '@jwp/protocol'

export interface NewServer {
  /** The new server's advertised host. Only a suggestion if `--autoscale-command` starts it elsewhere. */
  readonly host: string
  readonly port: number
  /** The secret that other servers need to join the new one. */
  readonly secret: string
  readonly parent: Address
  readonly clock: ClockAddresses
  readonly maxClients: number
  /** The maximum number of servers in the cluster. */
  readonly maxServers: number
  /** The new server shuts down after being idle for this many milliseconds. */
  readonly idleMs: number
}

export function environmentOf(server: NewServer): Record<string, string> {
  const { parent, clock } = server
  return {
    JWP_HOST: server.host,
    JWP_PORT: String(server.port),
    JWP_SECRET: server.secret,
    JWP_PARENT_HOST: parent.host,
    JWP_PARENT_PORT: String(parent.port),
    JWP_PARENT_SECRET: parent.secret,
    JWP_CLOCK: [clock, ...(clock.standbys ?? [])].map(({ host, port }) => `${host}:${port}`).join(','),
    JWP_MAX_CLIENTS: String(server.maxClients),
    JWP_AUTOSCALE_MAX: String(server.maxServers),
    JWP_END_WHEN_IDLE: String(server.idleMs),
  }
}
