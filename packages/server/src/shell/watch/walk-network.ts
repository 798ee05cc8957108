/**
 * Discovers all servers of a cluster from one or a few: asks each for its status, and then the servers that the status
 * lists. A status includes other servers' secrets only if the request had the right secret.
 */
import { isLocalhost, isLoopbackHost, type Address, type ServerId, type ServerStatus } from '@jwp/protocol'
import type { NetworkView, SilentServer } from './network-view.js'

/** A server to poll, and its secret. */
export interface StatusTarget {
  readonly host: string
  readonly port: number
  readonly secret: string
}

export type AskStatus = (target: StatusTarget) => Promise<ServerStatus>

export interface WalkResult extends NetworkView {
  /** Servers that answered: where the next walk may start. */
  readonly answered: readonly StatusTarget[]
  /** The errors of the starting targets that failed. */
  readonly failures: readonly unknown[]
}

/** Walks breadth-first, polling each level concurrently, until no new server is listed. Never rejects. */
export async function walkNetwork(start: readonly StatusTarget[], ask: AskStatus): Promise<WalkResult> {
  const asked = new Set<string>()
  const servers = new Map<ServerId, ServerStatus>()
  const silent: SilentServer[] = []
  const failures: unknown[] = []
  const answered: StatusTarget[] = []
  let level: Candidate[] = start.map((target) => ({ target, id: undefined }))
  let isStart = true
  while (level.length > 0) {
    const next: Candidate[] = []
    await Promise.all(
      level.map(async ({ target, id }) => {
        const key = keyOf(target)
        if (asked.has(key)) return
        asked.add(key)
        try {
          const status = await ask(target)
          servers.set(status.id, status)
          answered.push(target)
          next.push(...namedBy(status, target))
        } catch (failure) {
          if (isStart) failures.push(failure)
          silent.push({
            endpoint: { hostname: target.host, port: target.port },
            id,
            reason: reasonOf(failure),
          })
        }
      }),
    )
    level = next
    isStart = false
  }
  return { servers: [...servers.values()], silent, failures, answered }
}

/**
 * Whether a target is the server at `self`. Hosts often share a port and a secret, and others may know a server by
 * another host name than it advertises.
 */
export const isAt = (self: Address, target: StatusTarget & Partial<Address>): boolean =>
  target.port === self.port &&
  target.secret === self.secret &&
  (target.host === self.host || target.name === self.name)

interface Candidate {
  readonly target: StatusTarget
  /** Set for a child that its parent listed, so that it can be shown under that parent even if it does not answer. */
  readonly id: ServerId | undefined
}

function namedBy(status: ServerStatus, asked: StatusTarget): Candidate[] {
  const relatives: [Address, ServerId | undefined][] = [
    ...status.children.map(({ address, id }): [Address, ServerId] => [address, id]),
    ...status.ancestry.map(({ address }): [Address, undefined] => [address, undefined]),
    ...(status.peers ?? []).map((address): [Address, undefined] => [address, undefined]),
  ]
  return relatives.map(([address, id]) => ({
    // A server that calls its neighbour "localhost" means its own machine, not ours.
    target: {
      ...address,
      host: isLoopbackHost(address.host) && !isLoopbackHost(asked.host) ? asked.host : address.host,
    },
    id,
  }))
}

/** Treats all names for localhost as the same host. */
const keyOf = ({ host, port }: StatusTarget) =>
  `${isLocalhost(host) ? 'localhost' : host.toLowerCase()}:${port}`

const reasonOf = (failure: unknown) => (failure instanceof Error ? failure.message : String(failure))
