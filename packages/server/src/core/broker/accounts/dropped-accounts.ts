/** What dropping entries changes of the tables of users, accounts and operators' changes that lie under the log. */
import type { LogIndex, LogRun } from '@jwp/protocol'
import type { Amendments } from './amendments.js'
import type { AuditTrail } from './audit-trail.js'
import type { Directory } from './directory.js'
import type { BaseAdvance } from '../../replication/storage/store-change.js'

export interface DroppedAccountsNeeds {
  readonly directory: Pick<Directory, 'freedBetween' | 'usersBetween'>
  readonly amendments: Pick<Amendments, 'changesUpTo'>
  readonly auditTrail: Pick<AuditTrail, 'rowsAt'>
}

type Tables = Pick<BaseAdvance, 'accounts' | 'audit' | 'freed' | 'users'>

/**
 * Together with what was dropped before and is not on the disk yet.
 * @param runs dropped now: the entries after `after`, up to `upTo`
 */
export function withDroppedAccounts(
  { users, freed = [], accounts = [], audit }: Tables = { users: [] },
  runs: readonly LogRun[],
  [after, upTo]: readonly [after: LogIndex, upTo: LogIndex],
  { directory, amendments, auditTrail }: DroppedAccountsNeeds,
): Tables {
  const has = (...kinds: readonly LogRun['kind'][]): boolean => runs.some(({ kind }) => kinds.includes(kind))
  // Most of what is dropped is about no account, and there may be a million of them.
  if (!has('register', 'account', 'access', 'level'))
    return { users, freed: anyOf(freed), accounts: anyOf(accounts), audit }
  const freedNow = new Set(directory.freedBetween(after, upTo))
  return {
    // Who was registered and deleted meanwhile need not be written at all.
    users: [
      ...users.filter(({ username }) => !freedNow.has(username)),
      ...directory.usersBetween(after, upTo),
    ],
    freed: anyOf([...freed, ...freedNow]),
    accounts: anyOf([...accounts, ...amendments.changesUpTo(upTo)]),
    audit: has('account', 'access', 'level') ? anyOf(auditTrail.rowsAt(upTo)) : audit,
  }
}

const anyOf = <Row>(rows: readonly Row[]): readonly Row[] | undefined =>
  rows.length === 0 ? undefined : rows
