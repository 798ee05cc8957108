/**
 * @jwp/server: runs a broker in this process. `startServer` takes `ServerProcessOptions`, resolves with a
 * `RunningServer`, and throws `CannotStart`.
 */
export type { ServerLogSettings } from './logging/server-log.js'
export {
  CannotStart,
  type AutoscaleOptions,
  type DataOptions,
  type RemoteServer,
  type Renewal,
  type ServerProcessOptions,
} from './options/server-process-options.js'
export { startServer, type RunningServer, type StopReason } from './start-server.js'
