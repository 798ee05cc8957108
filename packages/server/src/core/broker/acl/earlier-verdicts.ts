/**
 * A message in a backlog is checked against the ACLs that applied at its log index, even after those ACL changes were
 * compacted out of the log. Each subscribe rule's row therefore lists the rule's earlier verdicts, which are saved with
 * it on disk, in snapshots and in backups.
 */
import { verdictOf, verdicts, type AccessRow, type LogIndex } from '@jwp/protocol'

/**
 * The most earlier verdicts to keep per rule. Beyond it, the two oldest are merged into the stricter of them, so that
 * no denial is forgotten.
 */
const maxEarlierVerdicts = 1_024

/** Adds the rule's earlier verdicts to `row`, which replaces `before` at this log index. */
export function withEarlierVerdicts(
  row: AccessRow,
  before: AccessRow | undefined,
  index: LogIndex,
): AccessRow {
  if (row.may !== 'subscribe') return row
  const ended = before === undefined ? 'default' : verdictOf(before)
  const earlier = [...(before?.earlier ?? [])]
  if (ended !== verdictOf(row)) earlier.push([index, ended])
  if (earlier.length > maxEarlierVerdicts) {
    const [, oldest] = earlier.shift()!
    const [until, next] = earlier[0]!
    earlier[0] = [until, verdicts.find((verdict) => verdict === oldest || verdict === next)!]
  }
  return earlier.length === 0 ? row : { ...row, earlier }
}
