/** The size and free space of the file system under a folder. */
import type { StatsFs } from 'node:fs'
import { statfs } from 'node:fs/promises'

export interface DiskSpace {
  readonly bytes: number
  readonly freeBytes: number
}

/** Returns undefined if the file system reports no size, as some network file systems do. */
export async function measureDisk(folder: string): Promise<DiskSpace | undefined> {
  const counts = await statfs(folder).catch(() => undefined)
  return counts === undefined || counts.blocks === 0 ? undefined : spaceFrom(counts)
}

/** Blocks are counted in units of `frsize`. On Linux, `bsize` is the preferred transfer size, such as 1 MiB on virtiofs. */
export function spaceFrom({
  bavail,
  blocks,
  frsize,
}: Pick<StatsFs, 'bavail' | 'blocks' | 'frsize'>): DiskSpace {
  // Cloud file systems claim exabytes, which the wire format cannot carry.
  const bytesOf = (count: number): number => Math.min(count * frsize, Number.MAX_SAFE_INTEGER)
  return { bytes: bytesOf(blocks), freeBytes: bytesOf(bavail) }
}
