/** For JWP's own packages. These names may change in any release. */
import { checkAccounts } from './accounts/open-accounts.js'
import { checkOptions } from './options/check-options.js'
import { dialIdentityOf } from './links/dial-identity.js'
import { rangesFrom } from './port/listen.js'
import { ServerCertificates } from './port/server-certificates.js'
import { CannotStart, type ServerProcessOptions } from './options/server-process-options.js'

export type { ServersAnswer } from './operator/cluster-routes.js'
export { serverVersions } from './operator/server-versions.js'
export { writePrivateJson } from './common/private-file.js'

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
