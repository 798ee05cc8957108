/**
 * The folders in which a data folder keeps its history. A conversion between formats moves only whole folders, by
 * renaming, so their names show how far it has come.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { FileChange } from '@jwp/server/core/internal'
import { flushFolder } from '@jwp/transport/internal'
import { DiskFiles } from './disk-files.js'

export interface HistoryOptions {
  /** The data folder, which the caller has locked. */
  readonly path: string
  readonly sync: boolean
  /** Receives the progress of a conversion. */
  readonly onProgress?: (progress: string) => void
}

export const isSegment = (name: string): boolean => /^\d{10}\.segment$/.test(name)
export const segmentName = (segment: number): string => `${String(segment).padStart(10, '0')}.segment`

/** Format 1 has its index in LMDB, and format 2 has none there. */
export const isFormat1 = (folder: string): boolean => existsSync(join(folder, 'data.mdb'))

export async function openFolder({ path, sync }: HistoryOptions, name: string): Promise<DiskFiles> {
  if (mkdirSync(join(path, name), { recursive: true, mode: 0o700 }) !== undefined && sync)
    await flushFolder(path)
  return DiskFiles.open(join(path, name), sync)
}

export async function renameFolder({ path, sync }: HistoryOptions, from: string, to: string): Promise<void> {
  renameSync(join(path, from), join(path, to))
  if (sync) await flushFolder(path)
}

/** The changes that overwrite a segment file with zeros, and remove it. */
export const erasureOf = (name: string): FileChange[] => [
  { does: 'truncate', name, length: 0 },
  { does: 'remove', name },
]

/** Removes a history folder, if it exists. Its messages are overwritten, since a later purge may cover them. */
export async function eraseFolder({ path, sync }: HistoryOptions, name: string): Promise<void> {
  const folder = join(path, name)
  if (!existsSync(folder)) return
  const files = await DiskFiles.open(folder, sync)
  for (const segment of readdirSync(folder).filter(isSegment)) await files.write([erasureOf(segment)])
  rmSync(folder, { recursive: true, force: true })
  if (sync) await flushFolder(path)
}
