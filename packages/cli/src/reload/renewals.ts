/** Something that came from files, and is read again at SIGHUP. If its file is bad, the value in force stays. */
import { statSync } from 'node:fs'
import type { FlagRecord } from '../config/merge-sources.js'

export interface FromFiles {
  /** `the certificate`. */
  readonly what: string
  /**
   * Reads it again, and puts it in force.
   * @returns whether it has changed
   * @throws Error that says what is wrong
   */
  readonly renew: (flags: FlagRecord) => boolean
  /**
   * The flags whose new values `renew` can apply without a restart.
   * @throws Error if it would reject them
   */
  readonly follows?: (next: FlagRecord) => readonly string[]
}

/** @param first what was read when the process began: a pipe can be read only once */
export function renewalOf<Value>(
  what: string,
  first: Value | undefined,
  read: (flags: FlagRecord) => Value,
  put: (value: Value) => void,
): FromFiles {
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
