/**
 * Preloaded into a server to slow down or hang its journal. The file named by `CHAOS_DISK_DELAY_FILE`, while it exists,
 * holds the milliseconds by which each asynchronous write is delayed. `Infinity` holds writes until it is removed.
 */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const checkEveryMs = 10
const file = process.env['CHAOS_DISK_DELAY_FILE']!
const write = fs.write as (...parameters: unknown[]) => void

function delayMs(): number {
  try {
    return fs.existsSync(file) ? Number(fs.readFileSync(file, 'utf8')) : 0
  } catch {
    // The file was removed between the two calls.
    return 0
  }
}

function writeWhenDue(sinceMs: number, parameters: unknown[]): void {
  if (performance.now() - sinceMs >= delayMs()) write(...parameters)
  else setTimeout(writeWhenDue, checkEveryMs, sinceMs, parameters)
}

Object.assign(fs, { write: (...parameters: unknown[]) => writeWhenDue(performance.now(), parameters) })
syncBuiltinESMExports()
