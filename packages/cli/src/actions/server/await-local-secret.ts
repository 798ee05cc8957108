/**
 * Waits briefly for a local server's secret to reach the runtime folder, so that a script can start two servers
 * without a `sleep` in between.
 */
import { findSecret } from '@jwp/server/internal'
import { setTimeout as sleep } from 'node:timers/promises'

const limitMs = 3_000
const lookEveryMs = 50

/** Resolves once the runtime folder has a secret for this address, or after the timeout. */
export async function awaitLocalSecret({
  host,
  port,
}: {
  readonly host: string
  readonly port: number
}): Promise<void> {
  const startedMs = performance.now()
  while (findSecret(port, host) === undefined && performance.now() - startedMs < limitMs)
    await sleep(lookEveryMs)
}
