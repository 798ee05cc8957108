/**
 * Incompatible servers: no common protocol version, or one cluster was restored from a backup of the other. The
 * condition is persistent, so a root probes them with exponential backoff and logs each once. An orphan still polls
 * them: it needs a parent, and one of them may have been replaced.
 */
import { noVersionInCommon, serverProtocolVersions, type Address, type VersionRange } from '@jwp/protocol'
import { endpointKey } from './endpoint-key.js'

/** Error text for a join rejected because one of the two clusters was restored from a backup. */
export const restoredRefusal =
  'one cluster was restored from a backup and the other has newer state, so they cannot merge (to move a server across, start it with an empty --data directory)'

/** The error text for a peer with no protocol version in common. */
export function versionRefusal(them: string, theirs: VersionRange | undefined): string {
  const mismatch = noVersionInCommon('this server', serverProtocolVersions, them, theirs)
  if (theirs !== undefined && theirs[1] > serverProtocolVersions[1]) return mismatch
  return `${mismatch}; there is no rolling upgrade from that release: stop all servers and clocks, upgrade them, then start them again`
}

/** Initial backoff; doubles with each rejection that follows a completed pause. */
const firstPauseMs = 2_000
/** Maximum backoff: bounds how long a compatible replacement goes unnoticed. */
const longestPauseMs = 60_000
/** Cap on remembered servers. On overflow all are cleared, which costs one request and one log line each. */
const maxRemembered = 256

export class ForeignServers {
  readonly #known = new Map<string, { info: string; pauseMs: number; untilMs: number }>()

  /** Records a rejection by either side. Returns whether the reason is new. */
  note(address: Address, info: string, nowMs: number): boolean {
    const key = endpointKey(address)
    const before = this.#known.get(key)
    if (before === undefined && this.#known.size >= maxRemembered) this.#known.clear()
    // An orphan polls many times a second; those rejections must not grow the backoff.
    const factor = this.isPausing(address, nowMs) ? 1 : 2
    const pauseMs = before === undefined ? firstPauseMs : Math.min(factor * before.pauseMs, longestPauseMs)
    this.#known.set(key, { info, pauseMs, untilMs: nowMs + pauseMs })
    return before?.info !== info
  }

  /** The server answered with a supported version. */
  forget(address: Address): void {
    this.#known.delete(endpointKey(address))
  }

  isPausing(address: Address, nowMs: number): boolean {
    return nowMs < (this.#known.get(endpointKey(address))?.untilMs ?? -Infinity)
  }
}
