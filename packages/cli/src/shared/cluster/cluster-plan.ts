/** Describes a local cluster as plain data: its servers, and which server each joins. */
import { keptSecrets } from './kept-secrets.js'

export interface ServerPlan {
  readonly name: string
  readonly port: number
  /** The secret that other servers must present to join this one. */
  readonly secret: string
  /** Index of the parent, which must come earlier in the plan, or undefined for the root. */
  readonly parent: number | undefined
}

export interface ClusterPlan {
  /** The host at which the servers reach each other. The clock is always on loopback. */
  readonly host: string
  readonly bindHost?: string | undefined
  readonly clockPort: number
  /**
   * The runtime folder, which also holds the clock's ceiling; by default the user's shared one. A throwaway cluster
   * needs its own, so that it does not pick up state from an earlier run.
   */
  readonly runtimeFolder?: string
  /** Parent of the processes' data folders, or undefined to keep all data in memory. */
  readonly dataFolder?: string | undefined
  /** Extra command-line arguments for every server. */
  readonly serverFlags?: readonly string[]
  readonly clockFlags?: readonly string[]
  /** Further variables in the environment of every server. */
  readonly serverEnvironment?: Readonly<Record<string, string>>
  readonly servers: readonly ServerPlan[]
}

/**
 * The demo's six-server tree: b and c are children of a, d of b, and e and f of d.
 * @param ports the clock's port, then one per server
 */
export function sixServerPlan(ports: readonly number[]): ClusterPlan {
  const parents = [undefined, 0, 0, 1, 3, 3]
  const servers = [...'abcdef'].map((name, at) => ({
    name,
    port: ports[at + 1]!,
    secret: name.repeat(3),
    parent: parents[at],
  }))
  return { host: 'localhost', clockPort: ports[0]!, servers }
}

/**
 * Plans a tree on consecutive ports, filled level by level with `fanOut` children per server. Secrets are random, or
 * reused from the data folder.
 */
export function levelledPlan(options: {
  count: number
  clockPort: number
  firstPort: number
  fanOut: number
  data?: string | undefined
  bindHost?: string | undefined
}): ClusterPlan {
  const ports = Array.from({ length: options.count }, (_, at) => options.firstPort + at)
  const secrets = keptSecrets(options.data, ports)
  const { bindHost } = options
  const host = bindHost === undefined || ['0.0.0.0', '::'].includes(bindHost) ? 'localhost' : bindHost
  const servers = ports.map((port, at) => ({
    name: `localhost:${port}`,
    port,
    secret: secrets.get(port)!,
    parent: at === 0 ? undefined : Math.floor((at - 1) / options.fanOut),
  }))
  return { host, bindHost, clockPort: options.clockPort, dataFolder: options.data, servers }
}
