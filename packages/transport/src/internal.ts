/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { CertificateExpiry, earliestExpiryUnixMs } from './certificate-expiry.js'
export { FileAddonUnavailable, loadFileAddon } from './file-addon.js'
export { flushFolder, flushFolderSync } from './flush-folder.js'
export { linkProtocol } from './handshake-queue.js'
export { isForwarded } from './http-access.js'
export { listenHostsOf, listenOnAll, reachesNetwork, type ListenHosts } from './listen-hosts.js'
export { ProcessLog, type LogSettings } from './process-log.js'
export { coversHost, type PublicIdentity } from './public-certificate.js'
