/**
 * How much garbage piles up in a server before V8 looks for it.
 *
 * Messages are in buffers outside of V8's heap. V8 counts what was allocated there against a limit that it derives from the
 * heap alone, and that is small: under load it looked through all of it six times a second, which was half of what a server
 * cost. So while the heap is small, it may grow by more before V8 looks.
 *
 * The space for young objects may shrink, but not grow. V8 doubles it whenever much survives, as when many clients log
 * in: 19 MB for 2,000 of them, twice what they take themselves. What a turn makes is garbage at its end, and needs no more.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * `garbageBytes` may pile up, and at least `leastPercent` of what is in use, so that the cost per byte stays constant.
 * With a data folder the log is not in memory, and a small footprint is expected.
 */
const paces = {
  memory: { garbageBytes: 167_772_160, leastPercent: 100, checkEveryMs: 30_000 },
  disk: { garbageBytes: 25_165_824, leastPercent: 40, checkEveryMs: 1_000 },
}
const mostPercent = 1_600

/** From then on, V8 refuses what was compiled of Node's own modules, which therefore load more slowly. */
export function paceGarbage(storage: keyof typeof paces): void {
  const { garbageBytes, leastPercent, checkEveryMs } = paces[storage]
  const follow = (): void => {
    const percent = Math.floor((100 * garbageBytes) / getHeapStatistics().used_heap_size)
    const growing = Math.min(Math.max(percent, leastPercent), mostPercent)
    setFlagsFromString(`--heap-growing-percent=${growing}`)
  }
  setFlagsFromString('--semi-space-growth-factor=1')
  follow()
  setInterval(follow, checkEveryMs).unref()
}
