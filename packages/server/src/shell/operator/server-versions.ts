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
 * Lists the servers' versions, and which servers need an upgrade.
 * @param newest the feature level that an up-to-date server supports
 * @param reported the servers that other servers report as outdated. This list is used only for servers that have not
 * answered, because it is incomplete: no server reports one that is as new as itself.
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
