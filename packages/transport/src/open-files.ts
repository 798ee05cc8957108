/**
 * How many files the system lets this process have open, and how many of them unauthenticated connections may use.
 */
import { readdirSync, readFileSync } from 'node:fs'

export interface UnauthenticatedLimit {
  /** The most concurrent unauthenticated connections. */
  readonly places: number
  /** Files that are kept for links, disk and clock. */
  readonly reserve: number
  /** Files that this process may have open (`ulimit -n`). */
  readonly openFiles: number
}

/** Call once everything except connections is open. Returns undefined if the system does not report its limit. */
export function unauthenticatedLimit(): UnauthenticatedLimit | undefined {
  try {
    const limit = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
    if (limit === undefined) return undefined
    return unauthenticatedShare(Number(limit), readdirSync('/proc/self/fd').length)
  } catch {
    return undefined
  }
}

/**
 * Reserves a quarter of the remaining descriptors, from 16 to 512, for links, failover dials, the disk and the clock.
 */
export function unauthenticatedShare(openFiles: number, inUse: number): UnauthenticatedLimit {
  const left = Math.max(0, openFiles - inUse)
  const reserve = Math.min(512, Math.max(16, Math.ceil(left / 4)))
  return { places: Math.max(1, left - reserve), reserve, openFiles }
}
