/**
 * All that this server knows of the log, for a backup: told as a parent tells it to a child that has nothing. So a server
 * without a disk can be copied as well, whoever reads it checks it as it checks its peers, and the copy has one moment,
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
import { SnapshotParts } from '../log/snapshot-parts.js'
import { baseSnapshot, type BaseSnapshotNeeds } from '../log/base-snapshot.js'
import type { TreeParts } from '../parts.js'

export type BackupMessage = ServerMessageOf<'SNAPSHOT_PART' | 'SNAPSHOT' | 'LOG'>

/** Removes the payloads that must not leave the server. */
interface BackupRedaction {
  ofRun(run: LogRun): LogRun
  ofRetained(row: RetainedRow): RetainedRow
  ofRecord(record: TableRecord): TableRecord
}

/**
 * Of now, even if the messages are taken later: runs and rows never change. A caller that does not take them all must
 * call `return`.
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
  // What is not applied yet may still be cut.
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
