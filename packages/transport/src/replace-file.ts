/**
 * Replaces a file in one step, by writing a draft and renaming it. The draft and the folder are flushed, so a crash of
 * the machine leaves the old content or the new one, and after the call only the new one.
 */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { open, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { flushFolder, flushFolderSync } from './flush-folder.js'

const privateMode = 0o600

export interface ReplaceOptions {
  /** Default: only the owner may read the file. */
  readonly mode?: number
  /** On the same file system. The default, `PATH.new`, suits a file with one writer. */
  readonly draft?: string
  /** False for a file that need not outlast the machine's crash, and must not wait for the disk. */
  readonly flush?: boolean
}

export function replaceFileSync(
  path: string,
  text: string,
  { mode = privateMode, draft = `${path}.new`, flush = true }: ReplaceOptions = {},
): void {
  try {
    // A leftover draft would keep its mode.
    rmSync(draft, { force: true })
    writeFileSync(draft, text, { mode, flush })
    renameSync(draft, path)
  } catch (error) {
    try {
      rmSync(draft, { force: true })
    } catch {
      // Ignore a failed clean-up, so that the write error is the one thrown.
    }
    throw error
  }
  if (flush) flushFolderSync(dirname(path))
}

/** As `replaceFileSync` with its defaults, for a process that must keep answering meanwhile. */
export async function replaceFile(path: string, text: string): Promise<void> {
  const draft = `${path}.new`
  const file = await open(draft, 'w', privateMode)
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
  await installDraft(draft, path)
}

/** The last step of `replaceFile`, for a draft that the caller has written and flushed. */
export async function installDraft(draft: string, path: string): Promise<void> {
  await renameWhenClosed(draft, path)
  await flushFolder(dirname(path))
}

const renameAttempts = process.platform === 'win32' ? 100 : 1
const renameRetryMs = 50

/** Windows refuses to replace a file while another program, such as a virus scanner, has it open. */
async function renameWhenClosed(draft: string, path: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await rename(draft, path)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (attempt === renameAttempts || (code !== 'EPERM' && code !== 'EBUSY')) throw error
      await sleep(renameRetryMs)
    }
  }
}
