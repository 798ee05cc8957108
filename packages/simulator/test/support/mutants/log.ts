/** Ordering, timestamps, commit, truncation, snapshots and storage. */
import type { Mutant } from './mutant.js'

export const logMutants: readonly Mutant[] = [
  {
    title: 'truncated entries are not queued again',
    file: 'server/dist/core/replication/pipeline/truncation.js',
    from: 'return this.#requeue(this.#withOutcomes(removed, isAnyCommitted));',
    to: 'return [];',
    in: 'all',
  },
  {
    title: 'a message is acknowledged before it is replicated',
    file: 'server/dist/core/replication/pipeline/uplink.js',
    from: 'this.needs.wallClock.published(run.publisher, run.firstN);',
    to: 'this.needs.wallClock.published(run.publisher, run.firstN);\n        this.needs.host.publishers.held([run.publisher, run.firstN, run.count]);',
    in: 'last-words',
  },
  {
    title: 'the root commits without its in-sync children',
    file: 'server/dist/core/replication/commit/child-rule.js',
    from: 'Math.min(inSync.acknowledgedByAll() ?? (hasOnlyDisk ? stored : 0), stored)',
    to: 'inSync.acknowledgedByAll() !== undefined || hasOnlyDisk ? stored : 0',
    in: 'processes',
  },
  {
    title: 'the root never reconnects to a silent clock',
    file: 'server/dist/core/replication/pipeline/sequencer.js',
    from: 'clocks.isSilent ? { ...request, anew: true } : request',
    to: 'request',
    in: 'all',
  },
  {
    title: 'the root accepts timestamps from the past',
    file: 'server/dist/core/replication/pipeline/sequencer.js',
    from: 'if (start <= log.lastTimestamp)',
    to: 'if (false)',
    in: 'all',
  },
  {
    title: 'the clock restarts below its persisted timestamp ceiling',
    file: 'clock-server/dist/core/clock-core.js',
    from: 'this.#last = options.ceiling;',
    to: 'this.#last = options.ceiling - 3_000 * 4_096;',
    in: 'all',
  },
  {
    title: 'HELD and ACK are sent before the entries are on disk',
    file: 'server/dist/core/replication/storage/persistence.js',
    from: 'if (this.#waiting.length === 0 && this.#number === this.#storedNumber)',
    to: 'if (true)',
    in: 'disk',
  },
  {
    title:
      'when a partition heals, entries that only one side had, and has compacted away, are not declared lost in the log',
    file: 'server/dist/core/replication/pipeline/snapshot-install.js',
    from: 'this.#skipLostEntries(onlyOurs, active, isLost ? branch : restoring);',
    to: '',
    in: 'both-sides-dropped-history.json',
  },
  {
    title: 'entries covered by a snapshot are not removed from the outbound queue',
    file: 'server/dist/core/replication/pipeline/snapshot-install.js',
    from: 'this.#dequeueCovered(snapshot.index);',
    to: '',
    in: 'entries-covered-by-a-snapshot-stay-in-the-queue.json',
  },
  {
    title: 'an entry that is already in the log is queued again',
    file: 'server/dist/core/replication/pipeline/uplink.js',
    from: 'const inLog = run.countUpTo(log.lastNumber(run.publisher));',
    to: 'const inLog = 0;',
    in: 'processes',
  },
  {
    title: "retention measures the age of entries by the server's wall clock",
    file: 'server/dist/core/replication/pipeline/retention.js',
    from: 'const isOld = at <= Math.max(excessUpTo, at > backlogFrom ? releasedUpTo : oldUpTo);',
    to: 'const isOld = (run.firstTimestamp + k) / 4096 + 1577836800000 < this.needs.time.nowMs - (at > backlogFrom ? options.limits.backlogMs : options.limits.retentionMs);',
    in: 'people',
  },
  {
    title: 'a partly received snapshot is kept after its link closes',
    file: 'server/dist/core/replication/pipeline/snapshot-install.js',
    from: 'this.#isDue = false;\n        this.#intake = this.#newIntake();',
    to: 'this.#isDue = false;',
    in: 'a-snapshot-transfer-is-interrupted.json',
  },
  {
    title: 'a server whose login entries were lost in a merge does not log its users in again',
    file: 'server/dist/core/replication/publishers/own-entries.js',
    from: 'host.publishers.ownEntriesLost();',
    to: '',
    in: 'logins-in-dropped-history.json',
  },
  {
    title:
      'a log truncation inside a group of entries that share a buffer loses the removed entries instead of requeueing them',
    file: 'server/dist/core/replication/log/kept-runs.js',
    from: 'removed.push(run.slice(end - first + 1));',
    to: '',
    in: 'a-partition-splits-a-run-of-entries.json',
  },
  {
    title:
      'retention keeps a whole group of log entries that share a buffer when it should drop the older ones',
    file: 'server/dist/core/replication/log/kept-runs.js',
    from: 'this.#runs[this.#dead] = kept.slice(run.count);',
    to: 'this.#runs[this.#dead] = kept;',
    in: 'processes',
  },
  {
    title: 'a root uses its prefetched timestamps after its machine was suspended',
    file: 'server/dist/core/replication/pipeline/sequencer.js',
    from: 'wallClockMoved() {\n        this.#reserve.clear();',
    to: 'wallClockMoved() {',
    in: 'a-machine-is-suspended-with-prefetched-timestamps.json',
  },
  {
    title: 'prefetched timestamps never expire',
    file: 'server/dist/core/replication/time/timestamp-reserve.js',
    from: 'nowMs >= this.#untilMs || ',
    to: '',
    in: 'a-root-is-paused-with-prefetched-timestamps.json',
  },
  {
    title:
      "after an event-loop turn with only message traffic, a parent sets no timer for acknowledging its children's batches",
    file: 'server/dist/core/replication/create-replication.js',
    from: 'strictTimers(components),\n    components.sequencer,\n    components.receipts,',
    to: 'strictTimers(components), components.sequencer,',
    in: 'processes',
  },
  {
    title:
      "the root logs a publisher's resent messages a second time once that publisher's session has expired",
    file: 'server/dist/core/replication/publishers/number-restoration.js',
    from: 'host.expiredPublishers.duplicatesUpTo(publisher)',
    to: '0',
    in: 'absences',
  },
  {
    title:
      'when a publisher returns after its session has expired, its earlier messages are wrongly reported as lost',
    file: 'server/dist/core/replication/publishers/number-restoration.js',
    from: 'skip(fresh, restoring)',
    to: 'skip(fresh)',
    in: 'absences',
  },
]
