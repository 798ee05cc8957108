/**
 * Removes old servers' files from the runtime folder: each port's contacts, the entries of killed servers, the
 * secrets of servers that shut down, and the logs of autoscaled servers.
 */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { findSecret } from './local-servers.js'
import { removeFile } from '../common/private-file.js'
import { runtimeFolder } from './runtime-folder.js'

/** A cluster that has been down for this many milliseconds is not expected to restart. */
const staleAfterMs = 30 * 24 * 3_600_000

const pattern = /^(?:(?:contacts|server|left)-(\d+)(?:@(.+))?\.json|started-(\d+)\.log)$/

/** Removes the old files of servers that are not running. Never throws, even if the folder is unusable. */
export function removeStaleFiles(nowMs: number): void {
  try {
    const folder = runtimeFolder()
    for (const file of readdirSync(folder)) {
      const match = pattern.exec(file)
      const port = match?.[1] ?? match?.[3]
      if (port === undefined) continue
      const path = join(folder, file)
      // Age alone is not enough: files are written only on changes, so a running server's may be old too.
      if (
        statSync(path).mtimeMs < nowMs - staleAfterMs &&
        findSecret(Number(port), decodeURIComponent(match?.[2] ?? 'localhost')) === undefined
      )
        removeFile(path)
    }
  } catch {
    // Another process removes the same files, or the folder is gone.
  }
}
