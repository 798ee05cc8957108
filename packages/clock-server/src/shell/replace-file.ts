import { open, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { flushFolder } from '@jwp/transport/internal'

/** Replaces a file in one step, with fsync: a crash of the machine leaves the old text or the new one. */
export async function replaceFile(path: string, text: string): Promise<void> {
  const draft = `${path}.new`
  const file = await open(draft, 'w', 0o600)
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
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
