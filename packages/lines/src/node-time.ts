/** Node's clock and timers, adapted for `MachineDriver`. */
import type { AlarmClock } from '@jwp/protocol'

/** The longest delay that Node's timers accept. Longer ones fire immediately. */
const longestTimerMs = 2_147_483_647

/** Cached, because it is constant and slower to read than `performance.now()`. */
const startedUnixMs = performance.timeOrigin

/** Monotonic Unix milliseconds, unaffected by wall-clock changes while the process runs. */
export function steadyUnixMs(): number {
  return startedUnixMs + performance.now()
}

/** @param nowMs any clock that runs at the same rate as Node's timers */
export const nodeAlarmClock = (nowMs: () => number = steadyUnixMs): AlarmClock => ({
  nowMs,
  at(atMs, call) {
    const waitMs = atMs - nowMs()
    // Already due: run after pending socket reads, but without a timer's one-millisecond delay.
    if (waitMs <= 0) {
      const immediate = setImmediate(call)
      return () => {
        clearImmediate(immediate)
      }
    }
    const timer = setTimeout(call, Math.min(longestTimerMs, Math.ceil(waitMs)))
    return () => {
      clearTimeout(timer)
    }
  },
})
