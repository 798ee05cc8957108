/**
 * Tunes how often V8 collects garbage in a server.
 *
 * Messages live in buffers outside the heap, but V8 counts them against a limit derived from the heap size alone. With
 * a small heap under load, that means six full collections a second and half of the server's CPU time. A small heap is
 * therefore allowed to grow by a larger factor between collections.
 *
 * The young generation may shrink but not grow. V8 would double it whenever many objects survive, as in a burst of
 * logins: 19 MB for 2,000 clients, twice their own size. A turn's objects die when it ends, and need no more space.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * Between collections the heap may grow by `garbageBytes` or by `leastPercent` of its size, whichever is more. The
 * percentage keeps the collection cost per byte constant in a large heap. The `disk` values are lower, because a server
 * with its log on disk is expected to use little memory.
 */
const tunings = {
  memory: { garbageBytes: 167_772_160, leastPercent: 100, checkEveryMs: 30_000 },
  disk: { garbageBytes: 25_165_824, leastPercent: 40, checkEveryMs: 1_000 },
}
const mostPercent = 1_600

/**
 * Call this late: changing V8's flags invalidates the code cache of Node's built-in modules, which then load more
 * slowly.
 */
export function tuneGarbageCollection(storage: keyof typeof tunings): void {
  const { garbageBytes, leastPercent, checkEveryMs } = tunings[storage]
  const follow = (): void => {
    const percent = Math.floor((100 * garbageBytes) / getHeapStatistics().used_heap_size)
    const growing = Math.min(Math.max(percent, leastPercent), mostPercent)
    setFlagsFromString(`--heap-growing-percent=${growing}`)
  }
  setFlagsFromString('--semi-space-growth-factor=1')
  follow()
  setInterval(follow, checkEveryMs).unref()
}
