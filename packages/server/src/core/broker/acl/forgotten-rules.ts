/**
 * A reset rule keeps its row as a tombstone, which wins against a concurrent "allow" and against a stale copy after a
 * merge. The oldest tombstones are forgotten, and one summary row keeps their merged version
 * vectors.
 */
import {
  accessKeyOf,
  accessRowShape,
  list,
  maxAccessRules,
  maxMarksPerRule,
  record,
  verdictOf,
  type AccessKey,
  type AccessRow,
  type Check,
  type PublisherMark,
} from '@jwp/protocol'

/** The minimum number of tombstones to keep for ACL rules that were reset to the default. */
export const keptResets = maxAccessRules
/**
 * The most rule tombstones that one log entry deletes. They fit in an entry even if each has a version vector of 64
 * servers.
 */
export const forgottenPerEntry = 16

/**
 * The key of the row that summarises the deleted tombstones of reset rules. The row shares the table with real rules,
 * so its key names a user and an inbox that no access can match.
 */
export const forgottenKey: AccessKey = {
  who: 'user:anonymous',
  may: 'publish',
  filter: '$session/$forgotten',
}

/** Body of a `rule` entry. */
export interface ForgetBody {
  readonly forget: readonly AccessRow[]
}

export const forgetBodyShape: Check<ForgetBody> = record({ forget: list(accessRowShape, forgottenPerEntry) })

export const isReset = (row: AccessRow): boolean => row.heads.length > 0 && verdictOf(row) === 'default'

/** Whether the version vector `knows` includes this change. */
export const isKnown = (
  [by, n]: readonly [...PublisherMark, ...unknown[]],
  knows: readonly PublisherMark[],
): boolean => knows.some(([other, last]) => other === by && last >= n)

/**
 * Returns the new summary row and the keys to delete. A rule that has changed since the entry was published is kept.
 */
export function afterForgetting(
  table: ReadonlyMap<string, AccessRow>,
  { forget }: ForgetBody,
): { readonly row: AccessRow; readonly forgotten: readonly string[] } {
  const marks = new Map(table.get(accessKeyOf(forgottenKey))?.knows)
  const forgotten: string[] = []
  for (const named of forget) {
    const key = accessKeyOf(named)
    const row = table.get(key)
    if (row === undefined || !isReset(row) || !row.heads.every((head) => isKnown(head, named.knows))) continue
    forgotten.push(key)
    for (const [by, n] of row.knows) {
      const last = Math.max(n, marks.get(by) ?? 0)
      marks.delete(by)
      marks.set(by, last)
    }
  }
  return { row: { ...forgottenKey, heads: [], knows: [...marks].slice(-maxMarksPerRule) }, forgotten }
}
