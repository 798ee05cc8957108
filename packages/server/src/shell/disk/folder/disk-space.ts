/** The size and free space of the file system under a folder. */
import { execFileSync } from 'node:child_process'
import type { StatsFs } from 'node:fs'
import { statfs } from 'node:fs/promises'

export interface DiskSpace {
  readonly bytes: number
  readonly freeBytes: number
}

/** Only recent versions of Node report `frsize`. */
type BlockCounts = Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'> & { readonly frsize?: number }

const usualBlockBytes = 4_096
/** The cached `frsize` of each folder's file system. */
const fragmentSizes = new Map<string, number>()

/** Returns undefined if the file system reports no size, as some network file systems do. */
export async function measureDisk(folder: string): Promise<DiskSpace | undefined> {
  const counts = await statfs(folder).catch(() => undefined)
  return counts === undefined || counts.blocks === 0 ? undefined : spaceFrom(counts, folder)
}

/** Blocks are counted in units of `frsize`. On Linux, `bsize` is the preferred transfer size, such as 1 MiB on virtiofs. */
export function spaceFrom({ bavail, blocks, bsize, frsize = 0 }: BlockCounts, folder: string): DiskSpace {
  const mayDiffer = process.platform === 'linux' && bsize !== usualBlockBytes
  const unit = frsize || (mayDiffer ? fragmentSizeOf(folder) : 0) || bsize
  // Cloud file systems claim exabytes, which the wire format cannot carry.
  const bytesOf = (count: number): number => Math.min(count * unit, Number.MAX_SAFE_INTEGER)
  return { bytes: bytesOf(blocks), freeBytes: bytesOf(bavail) }
}

/** Asks `stat` once per folder. Returns 0 if that fails. */
function fragmentSizeOf(folder: string): number {
  if (!fragmentSizes.has(folder))
    try {
      const output = execFileSync('stat', ['-f', '-c', '%S', '--', folder], { stdio: 'pipe', timeout: 2_000 })
      fragmentSizes.set(folder, Number(output.toString()) || 0)
    } catch {
      fragmentSizes.set(folder, 0)
    }
  return fragmentSizes.get(folder)!
}
