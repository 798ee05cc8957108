/**
 * Measures how long a server was down. It takes the lower of what the wall clock and the system's uptime show, so that
 * a wrong wall clock cannot lengthen the result.
 */
import { uptime } from 'node:os'

export type Moment = readonly [unixMs: number, uptimeMs: number]

export const currentMoment = (): Moment => [Date.now(), uptime() * 1_000]

export function downtimeBetween([thenMs, thenUptimeMs]: Moment, [nowMs, uptimeMs]: Moment): number {
  const hasRebooted = uptimeMs < thenUptimeMs
  return Math.max(0, Math.floor(Math.min(nowMs - thenMs, hasRebooted ? uptimeMs : uptimeMs - thenUptimeMs)))
}
