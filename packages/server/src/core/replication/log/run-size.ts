import type { EntryRun } from '@jwp/protocol'

/** Memory per entry beyond its body, so that small activities cannot exceed the retention limit. */
export const entryOverheadBytes = 256

/** A run's size as counted against the retention and cache limits. */
export function sizeOfRun(run: EntryRun): number {
  return run.byteLength + run.count * entryOverheadBytes
}
