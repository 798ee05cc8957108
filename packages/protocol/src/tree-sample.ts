/** The data behind the live page: samples of all servers in a cluster, and the differences between samples. */
import type { LogIndex, ServerId } from './ids.js'

export interface SampledServer {
  readonly id: ServerId
  readonly name: string
  /** The server's address, as `host:port`. */
  readonly place: string
  /**
   * `silent`: other servers know it, but it does not answer. `gone`: its process has exited, which only the process
   * that started it can tell.
   */
  readonly role: 'root' | 'child' | 'orphan' | 'silent' | 'gone'
  /** Undefined if the server has no parent, or the parent is unknown. */
  readonly parent?: ServerId | undefined
  /** Why the server is silent, or a note that it is leaving. */
  readonly trouble?: string | undefined
  readonly clients: number
  /** Messages received from clients since startup. Undefined if the server does not say. */
  readonly messagesIn?: number | undefined
  /** The server's last log index, its commit index, and the index that every server has applied. */
  readonly last: LogIndex
  readonly committed: LogIndex
  readonly stable: LogIndex
  /** Messages from this subtree that have no log position yet. The parent holds a copy of each. */
  readonly waiting: number
  /** The one-way latency to the parent. */
  readonly latencyMs?: number | undefined
  /** The last failover: the lost parent, the time taken to recover, and when that ended, in Unix milliseconds. */
  readonly healed?: { readonly lost: string; readonly tookMs: number; readonly atMs: number } | undefined
}

export interface TreeTotals {
  /** When the servers were asked, in Unix milliseconds. */
  readonly atMs: number
  /** The clock that the root uses; undefined if none answers or there is no root. */
  readonly clock?: string | undefined
  /** The names of the in-sync set. Absent: the cluster is not in strict mode. */
  readonly members?: readonly string[] | undefined
  readonly users: number
  readonly online: number
  /** Crashed or partitioned servers that are not listed in `servers`. */
  readonly lost?: readonly { readonly name: string; readonly agoMs: number }[] | undefined
  /** The number of recent messages per topic, busiest first. Undefined if not sampled. */
  readonly topics?: readonly (readonly [topic: string, count: number])[] | undefined
}

export interface TreeSample extends TreeTotals {
  readonly servers: readonly SampledServer[]
}

/** The difference between two samples. `servers` has only the new and changed ones. */
export interface TreeChange extends TreeSample {
  readonly gone: readonly ServerId[]
}

/** @param before the previous sample, or undefined for the first */
export function treeChange(before: TreeSample | undefined, after: TreeSample): TreeChange {
  const known = new Map(before?.servers.map((server) => [server.id, JSON.stringify(server)]))
  const servers = after.servers.filter((server) => known.get(server.id) !== JSON.stringify(server))
  const ids = new Set(after.servers.map(({ id }) => id))
  return { ...after, servers, gone: [...known.keys()].filter((id) => !ids.has(id)) }
}

/** Applies a change to the previous sample. The inverse of `treeChange`. */
export function changedTree(before: TreeSample | undefined, { gone, ...change }: TreeChange): TreeSample {
  const servers = new Map(before?.servers.map((server) => [server.id, server]))
  for (const id of gone) servers.delete(id)
  for (const server of change.servers) servers.set(server.id, server)
  return { ...change, servers: [...servers.values()] }
}
