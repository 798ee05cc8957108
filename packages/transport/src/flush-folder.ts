/** Makes the creation or renaming of a folder's files durable, where the system can fsync a directory. */
import { closeSync, fsyncSync, openSync } from 'node:fs'
import { open } from 'node:fs/promises'

/** Windows flushes only handles that may write, and other systems open directories only for reading. */
const flags = process.platform === 'win32' ? 'r+' : 'r'

/**
 * How Windows and some network file systems report that they lack the operation, and the error for a folder that may be
 * written but not read. None of these is a failed write.
 */
const unsupported: readonly unknown[] = ['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP', 'EACCES']

export async function flushFolder(path: string): Promise<void> {
  try {
    const folder = await open(path, flags)
    await folder.sync().finally(() => folder.close())
  } catch (error) {
    if (!unsupported.includes((error as NodeJS.ErrnoException).code)) throw error
  }
}

export function flushFolderSync(path: string): void {
  let folder: number | undefined
  try {
    folder = openSync(path, flags)
    fsyncSync(folder)
  } catch (error) {
    if (!unsupported.includes((error as NodeJS.ErrnoException).code)) throw error
  } finally {
    if (folder !== undefined) closeSync(folder)
  }
}
