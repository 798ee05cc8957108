/** Why a server of another release cannot be in this cluster. */
import { noVersionInCommon, serverProtocolVersions, type VersionRange } from '@jwp/protocol'

/**
 * The error text for a peer with no protocol version in common. It must not contain "name", "secret", "TLS" or
 * "certificate", because release fe26327 would add a misleading hint on seeing those words.
 */
export function versionRefusal(them: string, theirs: VersionRange | undefined): string {
  const mismatch = noVersionInCommon('this server', serverProtocolVersions, them, theirs)
  if (theirs !== undefined) return mismatch
  return `${mismatch}; there is no rolling upgrade from that release: stop all servers and clocks, upgrade them, then start them again`
}
