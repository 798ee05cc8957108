import type { ReplicationHost } from '../host.js'
import type { Snapshot } from './snapshot-parts.js'
import type { TreeParts } from '../parts.js'

export interface BaseSnapshotNeeds extends Pick<TreeParts, 'log' | 'clusterLevel'> {
  readonly host: { readonly tables: Pick<ReplicationHost['tables'], 'at'> }
}

/** The state at the start of the retained log. With the log, it is all that a server knows. */
export const baseSnapshot = ({ log, clusterLevel, host }: BaseSnapshotNeeds): Snapshot => ({
  ...log.baseline(),
  ...host.tables.at(log.base),
  level: clusterLevel.at(log.base),
})
