/** The tables under the kept log, as they were where it begins: who has them and the log has all that there is. */
import type { Amendments } from '../../broker/accounts/amendments.js'
import type { AuditTrail } from '../../broker/accounts/audit-trail.js'
import type { Directory } from '../../broker/accounts/directory.js'
import type { NetworkLevel } from './network-level.js'
import type { Permissions } from '../../broker/acl/permissions.js'
import type { Presence } from '../../broker/presence/presence.js'
import type { Retained } from '../../broker/subscriptions/retained.js'
import type { Log } from './log.js'
import type { Snapshot } from './snapshot-parts.js'

export interface TablesBelowNeeds {
  readonly log: Pick<Log, 'base' | 'baseline'>
  readonly directory: Pick<Directory, 'usersUpTo'>
  readonly amendments: Pick<Amendments, 'rowsAt'>
  readonly auditTrail: Pick<AuditTrail, 'rowsAt'>
  readonly presence: Pick<Presence, 'tableAt'>
  readonly permissions: Pick<Permissions, 'rowsAt'>
  readonly retained: Pick<Retained, 'rowsAt'>
  readonly networkLevel: Pick<NetworkLevel, 'at'>
}

export function tablesBelow({
  log,
  directory,
  amendments,
  auditTrail,
  presence,
  permissions,
  retained,
  networkLevel,
}: TablesBelowNeeds): Snapshot {
  return {
    ...log.baseline(),
    users: directory.usersUpTo(log.base),
    presence: presence.tableAt(log.base),
    access: permissions.rowsAt(log.base),
    retained: retained.rowsAt(log.base),
    level: networkLevel.at(log.base),
    accounts: amendments.rowsAt(log.base),
    audit: auditTrail.rowsAt(log.base),
  }
}
