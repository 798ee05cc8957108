/** Derives the version of each server, and which servers need an upgrade, from their statuses. */
import type { ClusterAnswer } from '@jwp/protocol/internal'
import { absentFrom, type NetworkView } from '../watch/network-view.js'

export interface ServerVersion {
  readonly name: string
  readonly version: string
  /** The newest feature level that the server supports. Servers report it from level 6 on. */
  readonly speaks?: number | undefined
}

export interface ServerVersions extends ClusterAnswer {
  readonly servers: readonly ServerVersion[]
  readonly behind: readonly string[]
}

/**
 * @param newest the feature level that a server must support not to be behind
 * @param reported the servers that the tree's level reports name. That list is incomplete, because a server does not
 *   name those that are as new as itself, so it only counts for servers that have not answered.
 */
export function serverVersions(
  view: NetworkView,
  newest: number,
  reported: readonly string[],
): ServerVersions {
  const servers = view.servers
    .map(({ name, version, speaks }): ServerVersion => ({ name, version, speaks }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  const answered = new Set(servers.map(({ name }) => name))
  const outdated = servers.filter(({ speaks = 0 }) => speaks < newest).map(({ name }) => name)
  return {
    servers,
    behind: [...outdated, ...reported.filter((name) => !answered.has(name))].sort(),
    unanswered: [...new Map(absentFrom(view))]
      .filter(([server]) => !answered.has(server))
      .map(([server, reason]) => ({ server, reason })),
  }
}
