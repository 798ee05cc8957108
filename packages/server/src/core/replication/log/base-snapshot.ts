import type { ReplicationHost } from '../host.js'
import type { Log } from './log.js'
import type { NetworkLevel } from './network-level.js'
import type { Snapshot } from './snapshot-parts.js'

export interface BaseSnapshotNeeds {
  readonly log: Pick<Log, 'base' | 'baseline'>
  readonly networkLevel: Pick<NetworkLevel, 'at'>
  readonly host: { readonly tables: Pick<ReplicationHost['tables'], 'at'> }
}

/** The state at the start of the retained log. With the log, it is all that a server knows. */
export const baseSnapshot = ({ log, networkLevel, host }: BaseSnapshotNeeds): Snapshot => ({
  ...log.baseline(),
  ...host.tables.at(log.base),
  level: networkLevel.at(log.base),
})
