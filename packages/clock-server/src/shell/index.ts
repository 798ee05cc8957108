/**
 * @jwp/clock-server: runs the timestamp service in this process. `startClock` takes `ClockProcessOptions`, resolves
 * with a `RunningClock`, and throws `CannotStartClock`.
 */
export type { ClockLogSettings } from './clock-log.js'
export {
  CannotStartClock,
  startClock,
  type ClockPeersOptions,
  type ClockProcessOptions,
  type RunningClock,
} from './start-clock.js'
