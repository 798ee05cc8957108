import type { EntryRun } from '@jwp/protocol'

/** The memory charged per entry besides its body, so that many small messages cannot exceed the retention limit. */
export const entryOverheadBytes = 256

/** The size of a batch of entries, as counted against the retention and cache limits. */
export function sizeOfRun(run: EntryRun): number {
  return run.byteLength + run.count * entryOverheadBytes
}
