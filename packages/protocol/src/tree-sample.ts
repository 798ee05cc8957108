/** What the live page draws: how all servers of a network were at one moment, and what is different at the next one. */
import type { LogIndex, ServerId } from './ids.js'

export interface SampledServer {
  readonly id: ServerId
  readonly name: string
  /** `host:port`. */
  readonly place: string
  /**
   * `silent`: others know it, and it does not answer. `gone`: its process has ended; only who has started it can say
   * that.
   */
  readonly role: 'root' | 'child' | 'orphan' | 'silent' | 'gone'
  /** Undefined: it has none, or nobody can say. */
  readonly parent?: ServerId | undefined
  /** Why it is silent, or that it leaves. */
  readonly trouble?: string | undefined
  readonly clients: number
  /** Places in the log: what it has, what it knows to be safe, and what every server has delivered. */
  readonly last: LogIndex
  readonly committed: LogIndex
  readonly stable: LogIndex
  /** Messages from here and below that have no place in the log yet. Its parent holds a copy of each. */
  readonly waiting: number
  /** One way, to its parent. */
  readonly latencyMs?: number | undefined
  /** The last time that it had lost its parent: whom, for how long, and when that was over, in Unix milliseconds. */
  readonly healed?: { readonly lost: string; readonly tookMs: number; readonly atMs: number } | undefined
}

export interface TreeTotals {
  /** When the servers were asked, in Unix milliseconds. */
  readonly atMs: number
  /** Where the root gets the time from; undefined: no clock answers it, or there is no root. */
  readonly clock?: string | undefined
  /** The names of the in-sync set. Absent: the cluster is not in strict mode. */
  readonly members?: readonly string[] | undefined
  readonly users: number
  readonly online: number
  /** Servers that have crashed or are cut off, and that are not among the servers. */
  readonly lost?: readonly { readonly name: string; readonly agoMs: number }[] | undefined
  /** How many of the last messages were on each topic, busiest first. Undefined: nobody has looked. */
  readonly topics?: readonly (readonly [topic: string, count: number])[] | undefined
}

export interface TreeSample extends TreeTotals {
  readonly servers: readonly SampledServer[]
}

/** `servers`: those that are new or differ. */
export interface TreeChange extends TreeSample {
  readonly gone: readonly ServerId[]
}

/** @param before undefined: nothing was told yet */
export function treeChange(before: TreeSample | undefined, after: TreeSample): TreeChange {
  const known = new Map(before?.servers.map((server) => [server.id, JSON.stringify(server)]))
  const servers = after.servers.filter((server) => known.get(server.id) !== JSON.stringify(server))
  const ids = new Set(after.servers.map(({ id }) => id))
  return { ...after, servers, gone: [...known.keys()].filter((id) => !ids.has(id)) }
}

/** The sample that `treeChange` was made for. */
export function changedTree(before: TreeSample | undefined, { gone, ...change }: TreeChange): TreeSample {
  const servers = new Map(before?.servers.map((server) => [server.id, server]))
  for (const id of gone) servers.delete(id)
  for (const server of change.servers) servers.set(server.id, server)
  return { ...change, servers: [...servers.values()] }
}
