/** A setting that is reloaded from files on SIGHUP. If a file is invalid, the current value is kept. */
import { statSync } from 'node:fs'
import type { FlagRecord } from './merge-sources.js'

export interface Reloadable {
  /** The setting's name in log messages, such as `the certificate`. */
  readonly what: string
  /**
   * Rereads and applies the setting.
   * @returns whether it changed
   * @throws Error that says what is wrong
   */
  readonly renew: (flags: FlagRecord) => boolean
  /**
   * Returns the names of the flags whose values in `next` can be applied by `renew` without a restart.
   * @throws Error if those values are invalid
   */
  readonly follows?: (next: FlagRecord) => readonly string[]
}

/** @param first the value read at start-up, which is passed in because a pipe can be read only once */
export function renewalOf<Value>(
  what: string,
  first: Value | undefined,
  read: (flags: FlagRecord) => Value,
  put: (value: Value) => void,
): Reloadable {
  let last = JSON.stringify(first)
  return {
    what,
    renew: (flags) => {
      const value = read(flags)
      const text = JSON.stringify(value)
      if (text === last) return false
      put(value)
      last = text
      return true
    },
  }
}

/** A pipe is not read again: it is exhausted, and opening it would block the process until it has a writer. */
export function isPipe(path: unknown): boolean {
  try {
    return typeof path === 'string' && statSync(path).isFIFO()
  } catch {
    return false
  }
}
