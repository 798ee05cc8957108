/** How much the servers write to the disk, and how much space their files take. */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

const sectorBytes = 512

/**
 * The bytes written so far to the block device that holds this folder, by all processes. The counters of a process
 * would overstate scattered writes.
 */
export function deviceBytes(folder: string): number {
  const { dev } = statSync(folder)
  const device = `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`
  execFileSync('sync', ['--file-system', folder])
  return Number(readFileSync(`/sys/dev/block/${device}/stat`, 'utf8').trim().split(/\s+/)[6]) * sectorBytes
}

/** The disk space of the files in this folder. */
export const folderBytes = (folder: string): number =>
  readdirSync(folder).reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0) * sectorBytes,
    0,
  )
