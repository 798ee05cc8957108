/** Preloaded into a server. At each SIGUSR2, it prints how many bytes the heap has allocated since the previous one. */
import { GCProfiler, getHeapStatistics } from 'node:v8'

let profiler: GCProfiler | undefined
let usedAtStart = 0

process.on('SIGUSR2', () => {
  const used = getHeapStatistics().used_heap_size
  let allocated = used - usedAtStart
  for (const { beforeGC, afterGC } of profiler?.stop().statistics ?? [])
    allocated += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
  process.stdout.write(`allocated ${allocated} bytes\n`)
  usedAtStart = getHeapStatistics().used_heap_size
  profiler = new GCProfiler()
  profiler.start()
})
