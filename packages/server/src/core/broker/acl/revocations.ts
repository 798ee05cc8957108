/** Finds the changes to reading rights that a merge has undone (`replication/log/revocations-first.ts`). */
import { missingChanges, verdictOf, type AccessBody, type AccessRow, type EntryKind } from '@jwp/protocol'
import type { MissingRevocations } from '../../replication/host.js'
import { isKnown } from './forgotten-rules.js'
import type { Permissions } from './permissions.js'
import type { Amendments } from '../accounts/amendments.js'
import type { CommonParts } from '../common/parts.js'
import { entryKindFor } from '../common/stored-rules.js'

export interface RevocationsNeeds extends Pick<CommonParts, 'platform'> {
  readonly permissions: Pick<Permissions, 'forgottenUpTo' | 'rowOf' | 'rowsAt'>
  readonly amendments: Pick<Amendments, 'rowOf' | 'rows'>
}

/** Whether the current rules lack a change that this row has. */
export function isMissingFrom(
  permissions: Pick<Permissions, 'forgottenUpTo' | 'rowOf'>,
  row: AccessRow,
): boolean {
  const knows = [...(permissions.rowOf(row)?.knows ?? []), ...permissions.forgottenUpTo]
  return row.heads.some((head) => !isKnown(head, knows))
}

/** A change that restores this row, and supersedes the changes that have led to it. */
export function copyOf(row: AccessRow): AccessBody {
  const { who, may, filter, hasPlaceholders, knows } = row
  return {
    who,
    may,
    filter,
    hasPlaceholders,
    verdict: verdictOf(row),
    knows,
    by: 'a server that was cut off',
  }
}

const allows = (row: AccessRow): boolean => verdictOf(row) === 'allow'

/** Records the current rules and accounts. Undefined if they revoke nothing. */
export function revocationsIn({
  permissions,
  amendments,
  platform,
}: RevocationsNeeds): MissingRevocations | undefined {
  const rules = permissions.rowsAt(Infinity).filter(({ may }) => may !== 'publish')
  const accounts = [...amendments.rows()]
  if (rules.every(allows) && accounts.length === 0) return undefined
  const entryOf = (kind: EntryKind, body: object): ReturnType<MissingRevocations>[number] => ({
    kind,
    body: platform.encodeUtf8(JSON.stringify(body)),
  })
  return () => {
    const missing = rules.filter((row) => isMissingFrom(permissions, row))
    const revoking = missing.filter((row) => !allows(row))
    // A rule that replaces a removed one must come first, or its subscribers would be refused in between.
    const rows = revoking.length === 0 ? [] : [...missing.filter(allows), ...revoking]
    const changes = accounts.flatMap((row) => missingChanges(row, amendments.rowOf(row)))
    return [
      ...rows.map((row) => entryOf(entryKindFor(row), copyOf(row))),
      ...changes.map((change) => entryOf('account', change)),
    ]
  }
}
