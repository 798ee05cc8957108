/** The reference model of `StoreChange`, used by simulated disks and to test the real store. */
import type { LogEntry, LogIndex, LogRun, PublisherMark } from '@jwp/protocol'
import { entriesIn, logRuns, maxRememberedOthers, RunTable, type EntryRun } from '@jwp/protocol'
import { joinParts, type StoredTable } from './broker/common/projection.js'
import { storedTables } from './broker/tables.js'
import type {
  BaseAdvance,
  StoreChange,
  StoredBase,
  StoredState,
  Tables,
} from './replication/log/store-change.js'

export const nothingStored: StoredState = {
  base: { index: 0, lineage: [], lastTimestamp: 0, marks: [], others: [], ...tablesFrom(() => []) },
  runs: [],
  commit: 0,
  highestEpochNumber: 0,
  queue: [],
  cursors: [],
}

/** Changes must be applied in sequence, without gaps. */
export function applyChange(state: StoredState, change: StoreChange): StoredState {
  const { base, runs } = logAfter(state, change)
  const strict = change.strict === undefined ? state.strict : change.strict
  return {
    base,
    runs,
    commit: change.commit ?? state.commit,
    highestEpochNumber: change.highestEpochNumber ?? state.highestEpochNumber,
    ...(strict && { strict }),
    queue: queueAfter(state.queue, change),
    cursors: numbersAfter(state.cursors, change.cursors ?? []),
  }
}

function logAfter(state: StoredState, change: StoreChange): { base: StoredBase; runs: LogRun[] } {
  let base = change.restart ?? state.base
  let entries = change.restart === undefined ? entriesIn(state.runs) : []
  if (change.cutTo !== undefined) entries = entries.slice(0, Math.max(0, change.cutTo - base.index))
  const { append, drop } = change
  // Entries that were compacted before they could be written leave a gap in the indexes. The updated snapshot covers
  // them.
  const byIndex = new Map<LogIndex, LogEntry>(entries.map((entry, k) => [base.index + 1 + k, entry]))
  entriesIn(append?.runs ?? []).forEach((entry, k) => byIndex.set(append!.from + k, entry))
  if (drop !== undefined) base = baseAfter(base, drop)
  const kept = [...byIndex].filter(([index]) => index > base.index).sort(([a], [b]) => a - b)
  return { base, runs: logRuns(kept.map(([, entry]) => entry)) }
}

function baseAfter(base: StoredBase, drop: BaseAdvance): StoredBase {
  const { index, lineage, lastTimestamp } = drop
  return {
    index,
    lineage,
    lastTimestamp,
    marks: numbersAfter(base.marks, drop.marks),
    others: [...base.others, ...drop.others].slice(-maxRememberedOthers),
    level: drop.level ?? base.level,
    ...tablesFrom((table) => {
      const records = new Map(table.toRecords(base))
      for (const [key, value] of table.writes(drop)) {
        if (value === undefined) records.delete(key)
        else if (table.layout !== 'sequence' || !records.has(key)) records.set(key, value)
      }
      return [...records]
    }),
  }
}

function tablesFrom(recordsOf: (table: StoredTable) => readonly (readonly [string, unknown])[]): Tables {
  return joinParts(storedTables.map((table) => table.fromRecords(recordsOf(table))))
}

function queueAfter(queue: readonly EntryRun[], { queued = [], unqueued = [] }: StoreChange): EntryRun[] {
  const table = new RunTable()
  for (const run of queue) table.add(run)
  for (const range of unqueued) table.take(...range)
  for (const run of queued) table.add(run)
  return table.all()
}

/** Applies changes to the publishers' sequence numbers. A new number of 0 removes the publisher. */
function numbersAfter(numbers: readonly PublisherMark[], changes: readonly PublisherMark[]): PublisherMark[] {
  const after = new Map(numbers)
  for (const [publisher, n] of changes) {
    if (n === 0) after.delete(publisher)
    else after.set(publisher, n)
  }
  return [...after]
}
