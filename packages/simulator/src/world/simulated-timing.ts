/** The timers of a world whose links take about 10 ms: docs/internals/replication.md, "Timers", scaled down. */
import type { Timing } from '@jwp/server/core'

export const simulatedTiming: Timing = {
  heartbeatEveryMs: 100,
  silenceLimitMs: 400,
  attachTimeoutMs: 500,
  pollMinMs: 100,
  nearerAncestorMs: 10,
  retryMs: 60,
  graceMs: 1_500,
  freshAloneMs: 4_500,
  rememberedAfterMs: 1_500,
  configuredParentSilenceMs: 15_000,
  probeEveryMs: 300,
  clockTimeoutMs: 150,
  reportEveryMs: 50,
  coreLagLimitMs: 2_000,
  diskTimeoutMs: 2_000,
  timeBeforeReconnectMs: 0,
  deliverEveryMs: 0,
  syncEveryMs: 100,
  leaveWaitMs: 2_000,
  confirmEveryMs: 300,
  willGraceMs: 10_000,
  rollCallAfterMs: 200,
  movedWithinMs: 2_000,
  decideWithinMs: 10_000,
  clientSilenceMs: 30_000,
  startWithinMs: 6_000,
  startPauseMs: 2_000,
  historyWaitMs: 7_000,
}

/**
 * The longest partition that still guarantees total order: the least time before a second root can take over. An
 * in-sync child takes over after the heartbeat timeout and two polls of its peers, even if the root is only paused.
 * With these timers, the polls end before the grace period. One heartbeat interval is subtracted, since the timeout
 * runs from the last heartbeat before the partition.
 */
export const longestPartitionMs =
  simulatedTiming.silenceLimitMs -
  simulatedTiming.heartbeatEveryMs +
  Math.min(simulatedTiming.graceMs, 2 * simulatedTiming.attachTimeoutMs)

/**
 * How many grace periods a root waits before publishing wills, if it has lost more servers with MQTT clients than it
 * has left.
 */
export const outnumberedGraces = 30
/** The number of will grace periods that the root waits for a server that is silent but does not refuse connections. */
export const silentGraces = 3
