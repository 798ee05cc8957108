/**
 * All that this server knows of the log, for a backup: told as a parent tells it to a child that has nothing. So a server
 * without a disk can be copied as well, whoever reads it checks it as it checks its peers, and the copy has one moment,
 * however long it takes to write.
 */
import { inBatches, maxBatchBytes, countOf, type LogRun, type ServerMessageOf } from '@jwp/protocol'
import type { Commit } from '../log/commit.js'
import type { Log } from '../log/log.js'
import { SnapshotParts } from '../log/snapshot-parts.js'
import { baseSnapshot, type BaseSnapshotNeeds } from '../log/base-snapshot.js'
import type { ServerOptions } from '../../options.js'

export type BackupMessage = ServerMessageOf<'SNAPSHOT_PART' | 'SNAPSHOT' | 'LOG'>

export interface BackupMessagesNeeds extends BaseSnapshotNeeds {
  readonly log: Pick<Log, 'base' | 'baseline' | 'runsBetween'>
  readonly commit: Pick<Commit, 'applied'>
  readonly options: Pick<ServerOptions, 'limits'>
}

/** Of now, even if the messages are taken later: runs and rows never change. */
export function backupMessages(needs: BackupMessagesNeeds): Iterable<BackupMessage> {
  const { log, commit, options } = needs
  const parts = new SnapshotParts(baseSnapshot(needs), options.limits.snapshotRows)
  // What is not applied yet may still be cut.
  const runs = [...log.runsBetween(log.base + 1, commit.applied)]
  return messagesOf(parts, runs, options.limits.batchEntries)
}

function* messagesOf(
  parts: SnapshotParts,
  runs: readonly LogRun[],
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
