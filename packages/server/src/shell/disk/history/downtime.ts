/** How long a server was down, judged by two clocks so that a wrong wall clock cannot lengthen it. */
import { uptime } from 'node:os'

export type Moment = readonly [unixMs: number, uptimeMs: number]

export const currentMoment = (): Moment => [Date.now(), uptime() * 1_000]

export function downtimeBetween([thenMs, thenUptimeMs]: Moment, [nowMs, uptimeMs]: Moment): number {
  const hasRebooted = uptimeMs < thenUptimeMs
  return Math.max(0, Math.floor(Math.min(nowMs - thenMs, hasRebooted ? uptimeMs : uptimeMs - thenUptimeMs)))
}
