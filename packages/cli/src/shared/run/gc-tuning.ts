/**
 * Tunes how often V8 collects garbage in a server.
 *
 * Messages live in buffers outside the heap, but V8 counts them against a limit derived from the heap size alone. With
 * a small heap under load, that means six full collections a second and half of the server's CPU time. A small heap is
 * therefore allowed to grow by a larger factor between collections.
 *
 * The young generation grows only with the heap, that is, with the number of clients, sessions and topics. V8 would
 * double it whenever many objects survive, as in a burst of logins: 19 MB for 2,000 clients, twice their own size. With
 * a fleet, though, a small one promotes the messages in flight, which only a full collection then frees.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * Between collections the heap may grow by `garbageBytes` or by `leastPercent` of its size, whichever is more. The
 * percentage keeps the collection cost per byte constant in a large heap. The `disk` values are lower, because a server
 * with its log on disk is expected to use little memory.
 */
const tunings = {
  memory: { garbageBytes: 167_772_160, leastPercent: 100, checkEveryMs: 30_000 },
  disk: { garbageBytes: 50_331_648, leastPercent: 40, checkEveryMs: 1_000 },
}
const mostPercent = 1_600
/**
 * The young generation may double while it is below this share of the heap beyond `smallHeapBytes`, and below
 * `belowBytes`. It thus ends at 16 MiB.
 */
const young = { share: 1 / 3, smallHeapBytes: 33_554_432, belowBytes: 12_582_912 }

/**
 * Call this late: changing V8's flags invalidates the code cache of Node's built-in modules, which then load more
 * slowly.
 */
export function tuneGarbageCollection(storage: keyof typeof tunings): void {
  const { garbageBytes, leastPercent, checkEveryMs } = tunings[storage]
  // V8 has no limit for the young generation that can be set at run time, so it is watched while it may grow.
  const watcher = new PerformanceObserver(() => follow())
  const follow = (): void => {
    const heapBytes = getHeapStatistics().used_heap_size
    const growing = Math.min(
      Math.max(Math.floor((100 * garbageBytes) / heapBytes), leastPercent),
      mostPercent,
    )
    const mayGrow =
      youngBytes() < Math.min(young.belowBytes, young.share * (heapBytes - young.smallHeapBytes))
    setFlagsFromString(`--heap-growing-percent=${growing}`)
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`)
    if (mayGrow) watcher.observe({ entryTypes: ['gc'] })
    else watcher.disconnect()
  }
  follow()
  setInterval(follow, checkEveryMs).unref()
}

/** How much can be allocated between two collections of the young generation. */
function youngBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  return space === undefined ? Infinity : space.space_used_size + space.space_available_size
}
