/** For JWP's own packages. These names may change in any release. */
import { checkAccounts } from './accounts/open-accounts.js'
import { checkOptions } from './options/check-options.js'
import { dialIdentityOf } from './links/dial-identity.js'
import { rangesFrom } from './port/listen.js'
import { ServerCertificates } from './port/server-certificates.js'
import { CannotStart, type ServerProcessOptions } from './options/server-process-options.js'

export type { Passage, TraceWord } from '@jwp/server/core'
export { NoBackup } from './backup/backup-file.js'
export { checkBackup, restoreBackup } from './backup/restore.js'
export { describeFault } from './disk/folder/disk-faults.js'
export { checkPort } from './port/listen.js'
export { findSecret, listLocalServers, type LocalServer } from './runtime-folder/local-servers.js'
export { openLocalPage, openPlayground, type LocalPage } from './watch/local-page.js'
export {
  forestOf,
  isWhole,
  type NetworkView,
  type SilentServer,
  type TreeNode,
} from './watch/network-view.js'
export { NoStatus } from './watch/no-status.js'
export { sampleOf } from './watch/sample-of.js'
export { StatusLines } from './watch/status-lines.js'
export { walkNetwork, type AskStatus, type StatusTarget } from './watch/walk-network.js'
export type { DrainAnswer, LevelAnswer, LoadAnswer, ServersAnswer } from './operator/cluster-routes.js'
export { serverVersions } from './operator/server-versions.js'
export { readPrivateJson, writePrivateJson } from './common/private-file.js'

/**
 * Runs the start-up checks that need neither a port nor the data folder.
 * @throws CannotStart
 */
export function checkStart(options: ServerProcessOptions): void {
  checkOptions(options)
  if (options.listenPort !== 0 && options.mqttPort === options.listenPort)
    throw new CannotStart('bad-option', '--mqtt-port must differ from -lp, which also accepts MQTT')
  rangesFrom('--trusted-address', options.trustedAddresses)
  rangesFrom('--proxy-protocol-from', options.proxyProtocolFrom)
  rangesFrom('--tls-proxy', options.tlsProxies)
  dialIdentityOf(options)
  void new ServerCertificates(options)
  checkAccounts(options)
}
