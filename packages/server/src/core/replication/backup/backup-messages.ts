/**
 * Encodes this server's log for a backup, as the messages that a parent sends to an empty child. So a server without a
 * disk can be backed up too, a restore validates the backup like a peer's input, and the backup is a point-in-time copy
 * however long it takes to write.
 */
import {
  inBatches,
  maxBatchBytes,
  countOf,
  type LogRun,
  type RetainedRow,
  type ServerMessageOf,
  type TableRecord,
} from '@jwp/protocol'
import { baseSnapshot, SnapshotParts, type BaseSnapshotNeeds } from '../log/snapshot-parts.js'
import type { TreeParts } from '../parts.js'

export type BackupMessage = ServerMessageOf<'SNAPSHOT_PART' | 'SNAPSHOT' | 'LOG'>

/** Removes the payloads that must not leave the server. */
interface BackupRedaction {
  ofRun(run: LogRun): LogRun
  ofRetained(row: RetainedRow): RetainedRow
  ofRecord(record: TableRecord): TableRecord
}

/**
 * Captures the state at the time of the call, even if the messages are read later: runs and rows are immutable. A
 * caller that stops early must call `return`.
 */
export function backupMessages(
  needs: BaseSnapshotNeeds & Pick<TreeParts, 'commit' | 'log' | 'options'>,
  redaction: BackupRedaction,
): IterableIterator<BackupMessage> {
  const { log, commit, options } = needs
  const base = baseSnapshot(needs)
  const retained = base.retained.map((row) => redaction.ofRetained(row))
  const records = base.records?.map((record) => redaction.ofRecord(record))
  const parts = new SnapshotParts(
    { ...base, retained, ...(records && { records }) },
    options.limits.snapshotRows,
  )
  // Leave out unapplied entries, which may still be truncated.
  const copy = log.copyUpTo(commit.applied)
  const messages = messagesOf(parts, redacted(copy.runs, redaction), options.limits.batchEntries)
  // A generator's `finally` would not run if it is abandoned before its first message.
  return {
    [Symbol.iterator]() {
      return this
    },
    next: () => {
      const result = messages.next()
      if (result.done === true) copy.close()
      return result
    },
    return: () => {
      copy.close()
      return messages.return(undefined)
    },
  }
}

function* redacted(runs: Iterable<LogRun>, redaction: BackupRedaction): Generator<LogRun> {
  for (const run of runs) yield redaction.ofRun(run)
}

function* messagesOf(
  parts: SnapshotParts,
  runs: Iterable<LogRun>,
  maxEntries: number,
): Generator<BackupMessage> {
  while (!parts.isDone) yield parts.next()
  let from = parts.whole.index + 1
  for (const batch of inBatches(runs, { maxEntries, maxBytes: maxBatchBytes })) {
    const next = from + countOf(batch)
    yield { type: 'LOG', from, runs: batch, commit: next - 1, ack: false }
    from = next
  }
}
