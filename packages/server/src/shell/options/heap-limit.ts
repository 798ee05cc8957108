/** The limits that follow from the size of this process's heap. */
import { getHeapStatistics } from 'node:v8'
import { connectionsIn } from '../../core/broker/quotas/quotas.js'
import type { ServerProcessOptions } from './server-process-options.js'

const mebibyte = 1_048_576
/** The share of the heap reserved for the garbage collector, snapshots and the work of one turn. */
const headroom = 0.15
/** The heap that an idle server uses. */
const baseBytes = 32 * mebibyte
/**
 * V8's heap limit includes the young generation, which takes at most this share unless `--max-old-space-size` is set.
 */
const youngShare = 0.1

/** The size limit of V8's old space, which holds long-lived objects. */
export function heapLimitBytes(): number {
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ')
  const given =
    Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1] ?? 0) * mebibyte
  const { heap_size_limit: all } = getHeapStatistics()
  return given > 0 ? Math.min(given, all) : all * (1 - youngShare)
}

type Given = Pick<ServerProcessOptions, 'maxConnections' | 'quotaMemoryBytes'>

export const quotaMemoryOf = ({ quotaMemoryBytes }: Given): number =>
  quotaMemoryBytes ??
  Math.max(8, Math.floor((heapLimitBytes() * (1 - headroom) - baseBytes) / mebibyte)) * mebibyte

/** The connection limit. It also covers connections that have not logged in, which count against no user's quota. */
export const connectionLimitOf = (given: Given): number =>
  given.maxConnections ?? connectionsIn(quotaMemoryOf(given))

/**
 * Limits on the off-heap buffers of all clients together, in bytes. They scale with `--quota-memory`, but have a
 * minimum so that large messages always fit.
 */
export function bufferLimitsOf(given: Given): Readonly<Record<'sockets' | 'requestBodies', number>> {
  const bytes = Math.max(64 * mebibyte, quotaMemoryOf(given))
  return { sockets: bytes / 2, requestBodies: bytes / 8 }
}
