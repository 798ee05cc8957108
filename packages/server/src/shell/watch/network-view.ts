/** The result of a walk over the cluster: the servers that answered, and those that did not. */
import { serverNameOf, type Endpoint, type ServerId, type ServerStatus } from '@jwp/protocol'

export interface NetworkView {
  readonly servers: readonly ServerStatus[]
  readonly silent: readonly SilentServer[]
}

/** A server that another one listed, but that did not answer. */
export interface SilentServer {
  readonly endpoint: Endpoint
  /** The server's id, known only if a parent listed it as a child. */
  readonly id: ServerId | undefined
  /** A human-readable reason, such as "connection refused". */
  readonly reason: string
}

/** A server with its subtree. */
export interface TreeNode {
  readonly status: ServerStatus
  readonly children: readonly TreeNode[]
  /** The children that this server lists but that did not answer. */
  readonly silentChildren: readonly SilentServer[]
}

export interface Forest {
  /** Roots, orphans, and servers whose parent did not answer. An intact tree has one root here and nothing else. */
  readonly tops: readonly TreeNode[]
  /** Silent servers that no visible server has as its child. */
  readonly silent: readonly SilentServer[]
}

/**
 * Arranges the servers in trees, each under the parent that it reports. Statuses are collected at different times and
 * can contradict each other, but each server still appears exactly once.
 */
export function forestOf(view: NetworkView): Forest {
  const byId = new Map(view.servers.map((status) => [status.id, status]))
  const childrenOf = new Map<ServerId, ServerStatus[]>()
  const tops: ServerStatus[] = []
  for (const status of byId.values()) {
    const parentId = parentIdOf(status)
    if (parentId !== undefined && byId.has(parentId)) {
      childrenOf.set(parentId, [...(childrenOf.get(parentId) ?? []), status])
    } else {
      tops.push(status)
    }
  }

  const drawn = new Set<ServerId>()
  const claimed = new Set<SilentServer>()
  const nodeOf = (status: ServerStatus): TreeNode => {
    drawn.add(status.id)
    const children = (childrenOf.get(status.id) ?? []).filter((child) => !drawn.has(child.id)).sort(byPort)
    const silentChildren = view.silent.filter((silent) => isChildOf(silent, status) && !claimed.has(silent))
    for (const silent of silentChildren) claimed.add(silent)
    return { status, children: children.map(nodeOf), silentChildren }
  }

  const nodes = tops.sort(rootsFirst).map(nodeOf)
  // A mix of old and new statuses can form a cycle, which is not reachable from any top node.
  for (const status of byId.values()) if (!drawn.has(status.id)) nodes.push(nodeOf(status))
  return { tops: nodes, silent: view.silent.filter((silent) => !claimed.has(silent)) }
}

/**
 * Whether the cluster is one intact tree: all servers answered and descend from a single root.
 * @param expected how many servers there should be (default: as many as were seen)
 */
export function isWhole(view: NetworkView, expected?: number): boolean {
  const roots = view.servers.filter((status) => status.role === 'root')
  if (roots.length !== 1 || view.silent.length > 0) return false
  if (expected !== undefined && view.servers.length !== expected) return false
  const root = roots[0]!
  const byId = new Map(view.servers.map((status) => [status.id, status]))
  return view.servers.every((status) => {
    if (status === root) return true
    const parent = status.role === 'child' ? byId.get(parentIdOf(status)!) : undefined
    return status.ancestry.at(-1)?.id === root.id && parent !== undefined && names(parent, status)
  })
}

function parentIdOf(status: ServerStatus): ServerId | undefined {
  return status.role === 'child' ? status.ancestry[0]?.id : undefined
}

const names = (parent: ServerStatus, child: ServerStatus) => parent.children.some(({ id }) => id === child.id)

const isChildOf = (silent: SilentServer, parent: ServerStatus) =>
  silent.id !== undefined && parent.children.some(({ id }) => id === silent.id)

const byPort = (a: ServerStatus, b: ServerStatus) => a.port - b.port || (a.name < b.name ? -1 : 1)

const rootsFirst = (a: ServerStatus, b: ServerStatus) =>
  Number(b.role === 'root') - Number(a.role === 'root') || byPort(a, b)

/** The servers that may have clients although the walk has not reached them, each with the reason. */
export function* absentFrom({ servers, silent }: NetworkView): Generator<readonly [string, string]> {
  for (const { lost = [] } of servers)
    for (const { name } of lost) yield [name, 'it has crashed or is partitioned']
  const addresses = servers.flatMap(({ ancestry, peers = [] }) => [
    ...ancestry.map(({ address }) => address),
    ...peers,
  ])
  for (const { id, endpoint, reason } of silent) {
    const named = addresses.find(({ host, port }) => host === endpoint.hostname && port === endpoint.port)
    yield [
      id === undefined ? (named?.name ?? `${endpoint.hostname}:${endpoint.port}`) : serverNameOf(id),
      reason,
    ]
  }
}
