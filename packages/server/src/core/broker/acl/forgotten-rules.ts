/**
 * A reset rule keeps its row, so that it wins against a concurrent "allow" and against a stale copy after a merge. From
 * feature level 4 on, the oldest such rows are forgotten, and one row keeps the newest changes that they knew.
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

/** Reset rules that are kept at least. */
export const keptResets = maxAccessRules
/** Rules that one entry forgets. With 64 marks each they still fit an entry. */
export const forgottenPerEntry = 16

/** The key of that row. As a rule it would apply to no user and no inbox. */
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

/** Whether `knows` includes this change. */
export const isKnown = (
  [by, n]: readonly [...PublisherMark, ...unknown[]],
  knows: readonly PublisherMark[],
): boolean => knows.some(([other, last]) => other === by && last >= n)

/** A rule that has changed since the entry was published stays. */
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
