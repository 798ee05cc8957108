/** Opens a data folder's `history/`, or a subfolder of it. */
import { mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { flushFolder } from '@jwp/transport/internal'
import { DiskFiles } from './disk-files.js'

export interface HistoryOptions {
  /** The data folder, which the caller has locked. */
  readonly path: string
  readonly sync: boolean
  /** Receives the progress of a conversion. */
  readonly onProgress?: (progress: string) => void
}

export async function openFolder({ path, sync }: HistoryOptions, name: string): Promise<DiskFiles> {
  if (mkdirSync(join(path, name), { recursive: true, mode: 0o700 }) !== undefined && sync)
    await flushFolder(dirname(join(path, name)))
  return DiskFiles.open(join(path, name), sync)
}
