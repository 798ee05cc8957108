/**
 * Encodes this server's log for a backup, as the messages that a parent sends to an empty child. So a server without a
 * disk can be backed up too, a restore validates the backup like a peer's input, and the backup is a point-in-time copy
 * however long it takes to write.
 */
import {
  countOf,
  inBatches,
  maxBatchBytes,
  type LogRun,
  type RetainedRow,
  type ServerMessageOf,
  type TableRecord,
} from '@jwp/protocol'
import { mapInSteps } from '../../base/in-steps.js'
import type { Shared } from '../../base/shared.js'
import { finish, SharedSteps, type Steps } from '../../base/turn-budget.js'
import type { Commit } from '../commit/commit.js'
import type { Log } from '../log/log.js'
import {
  baseSnapshot,
  SnapshotParts,
  type BaseSnapshotNeeds,
  type Snapshot,
} from '../pipeline/snapshot-parts.js'

export type BackupMessage = ServerMessageOf<'SNAPSHOT_PART' | 'SNAPSHOT' | 'LOG'>

export interface Backup extends IterableIterator<BackupMessage> {
  /** @internal The work that precedes the first message. Steps that are left by then are taken at once. */
  readonly preparation: Iterator<number, unknown, void>
}

type BackupNeeds = BaseSnapshotNeeds &
  Pick<Shared, 'options'> & { readonly commit: Pick<Commit, 'applied'>; readonly log: Pick<Log, 'copyUpTo'> }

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
export function backupMessages(needs: BackupNeeds, redaction: BackupRedaction): Backup {
  const { log, commit, options } = needs
  const preparation = new SharedSteps(partsOf(baseSnapshot(needs), redaction, options.limits.snapshotRows))
  // Leave out unapplied entries, which may still be truncated.
  const copy = log.copyUpTo(commit.applied)
  const messages = messagesOf(preparation, redacted(copy.runs, redaction), options.limits.batchEntries)
  // A generator's `finally` would not run if it is abandoned before its first message.
  return {
    preparation,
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

function* partsOf(
  snapshot: Steps<Snapshot>,
  redaction: BackupRedaction,
  rowsPerPart: number,
): Steps<SnapshotParts> {
  const base = yield* snapshot
  const retained = yield* mapInSteps(base.retained, (row) => redaction.ofRetained(row))
  const records = base.records && (yield* mapInSteps(base.records, (record) => redaction.ofRecord(record)))
  return new SnapshotParts({ ...base, retained, ...(records && { records }) }, rowsPerPart)
}

function* redacted(runs: Iterable<LogRun>, redaction: BackupRedaction): Generator<LogRun> {
  for (const run of runs) yield redaction.ofRun(run)
}

function* messagesOf(
  preparation: SharedSteps<SnapshotParts>,
  runs: Iterable<LogRun>,
  maxEntries: number,
): Generator<BackupMessage> {
  const parts = finish(preparation)
  while (!parts.isDone) yield parts.next()
  let from = parts.whole.index + 1
  for (const batch of inBatches(runs, { maxEntries, maxBytes: maxBatchBytes })) {
    const next = from + countOf(batch)
    yield { type: 'LOG', from, runs: batch, commit: next - 1, ack: false }
    from = next
  }
}
