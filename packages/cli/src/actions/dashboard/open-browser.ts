/** Opens a URL in the user's default browser. */
import { once } from 'node:events'
import open from 'open'

/**
 * An opener fails quickly if at all. Some run until the browser closes, so one still running after this has succeeded.
 */
const failsWithinMs = 2_000

/** Resolves to false if no browser could be started. `open` leaves the opener's exit code to its caller. */
export async function openBrowser(address: string): Promise<boolean> {
  const opener = await open(address).catch(() => undefined)
  if (opener === undefined) return false
  if (opener.exitCode === null) {
    const signal = AbortSignal.timeout(failsWithinMs)
    opener.ref()
    await once(opener, 'exit', { signal }).catch(() => undefined)
    opener.unref()
  }
  return opener.signalCode === null && (opener.exitCode ?? 0) === 0
}
