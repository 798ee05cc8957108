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

/** How much may be garbage. With a data folder the log is not in memory, and a small footprint is expected. */
const garbageBytes = { memory: 167_772_160, disk: 50_331_648 }
/** Of what is in use: less than that is V8's own pace, and right for a large heap. */
const leastPercent = 100
const mostPercent = 1_600
/** What is in use changes slowly. */
const checkEveryMs = 30_000

/** Before a data folder is read, which would grow the young generation to its maximum. */
export function limitYoungGeneration(): void {
  setFlagsFromString('--semi-space-growth-factor=1')
}

/** After the start: with other flags V8 refuses what was compiled of Node's own modules. */
export function paceGarbage(storage: keyof typeof garbageBytes): void {
  const follow = (): void => {
    const percent = Math.floor((100 * garbageBytes[storage]) / getHeapStatistics().used_heap_size)
    const growing = percent < leastPercent ? 0 : Math.min(percent, mostPercent)
    setFlagsFromString(`--heap-growing-percent=${growing}`)
  }
  limitYoungGeneration()
  follow()
  setInterval(follow, checkEveryMs).unref()
}
