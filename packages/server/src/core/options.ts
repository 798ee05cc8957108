/** The startup options of a server's core. */
import { maxBatchEntries, maxSnapshotRows } from '@jwp/protocol'
import { coreSection } from '@jwp/protocol/options'
import type { HistoryFiles } from './broker/history/segments/files.js'
import type { LogCacheLimits, LogStore } from './replication/log/log-store.js'
import type { StoredState } from './replication/log/store-change.js'
import { serverOptions } from './flags/server-options.js'
import type { CoreOptions, GrowthOptions, Limits, Timing } from './base/options.js'

export type { GrowthOptions, Limits, Timing }

export interface ServerOptions extends CoreOptions {
  /**
   * State stored by the previous run (`--data`); `{}` at the first start. Undefined: no persistence, and no `store`
   * effects.
   */
  readonly disk?:
    | {
        readonly restored?: StoredState
        /** Serves the stored log, which `restored.runs` then omits. Absent: the whole log stays in memory. */
        readonly log?: LogStore
        readonly logCache?: LogCacheLimits
        /** The history's files, changed only through `write-history` effects. Absent: the history stays in memory. */
        readonly historyFiles?: HistoryFiles
      }
    | undefined
}

/** The interval of membership reports: the announcement interval, but at least 1 ms. */
export const reportEveryMsFor = (syncEveryMs: number): number => Math.max(1, syncEveryMs)

/** Tuned for a LAN or a few machines; the simulator supplies its own. */
export const defaultTiming: Timing = {
  ...coreSection(serverOptions, 'timing', {}),
  attachTimeoutMs: 400,
  pollMinMs: 50,
  nearerAncestorMs: 100,
  retryMs: 20,
  graceMs: 2_000,
  freshAloneMs: 10_000,
  rememberedAfterMs: 5_000,
  configuredParentSilenceMs: 60_000,
  probeEveryMs: 1_000,
  clockTimeoutMs: 100,
  reportEveryMs: reportEveryMsFor(serverOptions.syncEveryMs.default),
  coreLagLimitMs: 2_000,
  leaveWaitMs: 2_000,
  confirmEveryMs: 1_000,
  rollCallAfterMs: 500,
  // A redirected client gets as long to reconnect as a login may take (`decideWithinMs`).
  movedWithinMs: 10_000,
  decideWithinMs: 10_000,
  startWithinMs: 30_000,
  startPauseMs: 5_000,
  lostForMs: 3_600_000,
  awaitServersMs: 86_400_000,
}

export const defaultLimits: Limits = {
  ...coreSection(serverOptions, 'limits', {}),
  batchEntries: maxBatchEntries,
  snapshotRows: maxSnapshotRows,
  // One address may fill at most half of the password hashing queue.
  decidingPerAddress: 128,
}
