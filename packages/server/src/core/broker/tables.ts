/** The list of the broker's projections that have a table under the retained log. */
import type { LogIndex, LogRun } from '@jwp/protocol'
import type { ServerOptions } from '../options.js'
import type { TableChanges, Tables } from '../replication/storage/store-change.js'
import { accountsTable } from './accounts/amendments.js'
import { auditTable } from './accounts/audit-trail.js'
import { usersTable } from './accounts/directory.js'
import { accessTable } from './acl/permissions.js'
import { oldestBacklog, type OldestBacklog } from './presence/oldest-backlog.js'
import { presenceTable, type Presence } from './presence/presence.js'
import type { DroppedEntries, Republish, StoredTable, TableProjection } from './projection.js'
import { retainedTable } from './subscriptions/retained.js'

/** Each projection, by its name in the broker, with its storage. Merge rules run in this order. */
const projections = [
  ['directory', usersTable],
  ['amendments', accountsTable],
  ['auditTrail', auditTable],
  ['presence', presenceTable],
  ['retained', retainedTable],
  ['permissions', accessTable],
] as const

export const storedTables: readonly StoredTable[] = projections.map(([, table]) => table)

export interface BrokerTablesNeeds
  extends Republish, Record<(typeof projections)[number][0], TableProjection> {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly presence: Presence
}

export class BrokerTables {
  readonly #needs: BrokerTablesNeeds
  readonly #all: readonly TableProjection[]

  constructor(needs: BrokerTablesNeeds) {
    this.#needs = needs
    this.#all = projections.map(([name]) => needs[name])
  }

  at(index: LogIndex): Tables {
    return Object.assign({}, ...this.#all.map((each) => each.snapshotAt(index))) as Tables
  }

  changes(
    unstored: TableChanges | undefined,
    runs: readonly LogRun[],
    after: LogIndex,
    upTo: LogIndex,
  ): TableChanges {
    const dropped: DroppedEntries = {
      after,
      upTo,
      has: (...kinds) => runs.some(({ kind }) => kinds.includes(kind)),
    }
    return Object.assign(
      {},
      ...this.#all.map((each) => each.changesFor(dropped, unstored ?? {})),
    ) as TableChanges
  }

  beforeSnapshot(): () => void {
    const merges = this.#all.map((each) => each.beforeSnapshot?.(this.#needs))
    return () => {
      for (const merge of merges) merge?.()
    }
  }

  oldestNeeded(): OldestBacklog {
    return oldestBacklog(this.#needs.presence.rows(), this.#needs.options.limits.offline)
  }
}
