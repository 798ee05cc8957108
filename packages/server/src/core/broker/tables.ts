/** The broker's projections as replication sees them: tables under the retained log. */
import type { LogIndex, LogRun } from '@jwp/protocol'
import type { ServerOptions } from '../options.js'
import type { TableChanges, Tables } from '../replication/storage/store-change.js'
import type { AccountChanges } from './accounts/account-changes.js'
import type { Amendments } from './accounts/amendments.js'
import type { AuditTrail } from './accounts/audit-trail.js'
import type { Directory } from './accounts/directory.js'
import { withDroppedAccounts } from './accounts/dropped-accounts.js'
import type { Registration } from './accounts/registration.js'
import type { AccessChanges } from './acl/access-changes.js'
import type { Permissions } from './acl/permissions.js'
import { oldestBacklog, type OldestBacklog } from './presence/oldest-backlog.js'
import type { Presence } from './presence/presence.js'
import type { Retained } from './subscriptions/retained.js'

export interface BrokerTablesNeeds {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly directory: Directory
  readonly amendments: Amendments
  readonly auditTrail: AuditTrail
  readonly presence: Presence
  readonly permissions: Permissions
  readonly retained: Retained
  readonly registration: Pick<Registration, 'enterAgain'>
  readonly accountChanges: Pick<AccountChanges, 'sayAgain'>
  readonly accessChanges: Pick<AccessChanges, 'keep'>
}

export class BrokerTables {
  readonly #needs: BrokerTablesNeeds

  constructor(needs: BrokerTablesNeeds) {
    this.#needs = needs
  }

  at(index: LogIndex): Tables {
    const { directory, amendments, auditTrail, presence, permissions, retained } = this.#needs
    return {
      users: directory.usersUpTo(index),
      presence: presence.tableAt(index),
      access: permissions.rowsAt(index),
      retained: retained.rowsAt(index),
      accounts: amendments.rowsAt(index),
      audit: auditTrail.rowsAt(index),
    }
  }

  changes(
    unstored: TableChanges | undefined,
    runs: readonly LogRun[],
    after: LogIndex,
    upTo: LogIndex,
  ): TableChanges {
    const { presence, permissions, retained } = this.#needs
    const { users, homes } = presence.changesUpTo(upTo)
    return {
      ...withDroppedAccounts(unstored, runs, [after, upTo], this.#needs),
      presence: {
        users: [...(unstored?.presence.users ?? []), ...users],
        homes: [...(unstored?.presence.homes ?? []), ...homes],
      },
      retained: [...(unstored?.retained ?? []), ...retained.changesUpTo(upTo)],
      access: runs.some(({ kind }) => kind === 'access') ? permissions.rowsAt(upTo) : unstored?.access,
    }
  }

  beforeSnapshot(): () => void {
    const { directory, amendments, permissions, registration, accountChanges, accessChanges } = this.#needs
    const rules = permissions.rowsAt(Infinity)
    return () => {
      for (const account of directory.takeDisplaced()) registration.enterAgain(account)
      for (const change of amendments.takeMissing()) accountChanges.sayAgain(change)
      accessChanges.keep(rules)
    }
  }

  oldestNeeded(): OldestBacklog {
    return oldestBacklog(this.#needs.presence.rows(), this.#needs.options.limits.offline)
  }
}
