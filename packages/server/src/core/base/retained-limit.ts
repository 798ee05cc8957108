/** The size of the retained store, which follows the servers' memory unless `--retained-bytes` is given. */
import type { Limits } from './options.js'

/**
 * Retained payloads lie outside the heap, so this share comes on top of the quota memory. It must not grow: a server
 * with a small `--retained-bytes` accepts little more than its quota memory as a snapshot, where the other tables take
 * up to half of that, and retained messages up to twice their size.
 */
const memoryShare = 1 / 4
const minBytes = 67_108_864

/** @param quotaMemoryBytes Infinity if no server has a limit */
export function retainedLimitOf(limits: Pick<Limits, 'retainedBytes'>, quotaMemoryBytes: number): number {
  if (limits.retainedBytes !== undefined) return limits.retainedBytes
  return quotaMemoryBytes === Infinity ? minBytes : Math.max(minBytes, quotaMemoryBytes * memoryShare)
}
