/**
 * @jwp/server: runs a broker in this process. `startServer` takes `ServerProcessOptions`, resolves with a
 * `RunningServer`, and throws `CannotStart`. `checkBackup` and `restoreBackup` read the files of `jwp backup`.
 */
export { NoBackup, type AboutBackup } from './backup/backup-file.js'
export { checkBackup, restoreBackup, type BackupContents } from './backup/restore.js'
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

// The exports below are meant for JWP's own packages, but remain public for backward compatibility. Add new internal
// exports to an `/internal` entry point.
export { findSecret, listLocalServers, type LocalServer } from './runtime-folder/local-servers.js'
export { readPrivateJson, removeFile, writePrivateJson } from './common/private-file.js'
export { describeFault } from './disk/folder/disk-faults.js'
export { runtimeFolder } from './runtime-folder/runtime-folder.js'
export type { OfflinePolicy, Passage, TraceWord } from '@jwp/server/core'
export { checkPort } from './port/listen.js'
export type { DrainAnswer, LevelAnswer, ListedServer, LoadAnswer } from './operator/cluster-routes.js'
export { NoStatus } from './watch/no-status.js'
export {
  forestOf,
  isWhole,
  type Forest,
  type NetworkView,
  type SilentServer,
  type TreeNode,
} from './watch/network-view.js'
export { StatusLines } from './watch/status-lines.js'
export { walkNetwork, type AskStatus, type StatusTarget, type WalkResult } from './watch/walk-network.js'
export { openLocalPage, openPlayground, type LocalPage } from './watch/local-page.js'
export { sampleOf } from './watch/sample-of.js'
