/** Small files that only their owner may read, replaced in one step so that no reader ever sees half of one. */
import { readFileSync, rmSync } from 'node:fs'
import { replaceFileSync } from '@jwp/transport/internal'

/** It does not flush, because a running server writes these files and must not wait for a busy disk. */
export function writePrivateJson(path: string, value: unknown): void {
  replaceFileSync(path, JSON.stringify(value), { draft: `${path}.${process.pid}.tmp`, flush: false })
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
