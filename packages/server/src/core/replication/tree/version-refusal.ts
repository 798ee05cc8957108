/** Why a server of another release cannot be in this cluster. */
import { noVersionInCommon, serverProtocolVersions, type VersionRange } from '@jwp/protocol'

/**
 * Release fe26327 prints this text and picks a hint by the words in it, so it must not contain "name", "secret", "TLS" or
 * "certificate".
 */
export function versionRefusal(them: string, theirs: VersionRange | undefined): string {
  const mismatch = noVersionInCommon('this server', serverProtocolVersions, them, theirs)
  if (theirs !== undefined) return mismatch
  return `${mismatch}; there is no rolling upgrade from that release: stop all servers and clocks, upgrade them, then start them again`
}
