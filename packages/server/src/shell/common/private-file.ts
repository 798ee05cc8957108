/** Small files that only their owner may read, replaced in one step so that no reader ever sees half of one. */
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'

export function writePrivateJson(path: string, value: unknown): void {
  const draft = `${path}.${process.pid}.tmp`
  try {
    writeFileSync(draft, JSON.stringify(value), { mode: 0o600 })
    renameSync(draft, path)
  } catch (error) {
    try {
      removeFile(draft)
    } catch {
      // Ignore a failed clean-up, so that the write error is the one thrown.
    }
    throw error
  }
}

/** Returns undefined if the file is missing, unreadable or not valid JSON. */
export function readPrivateJson(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as unknown
  } catch {
    return undefined
  }
}

export function removeFile(path: string): void {
  rmSync(path, { force: true })
}
