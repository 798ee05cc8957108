/**
 * SIGHUP: what came from files is read again. Each stands for itself: where a file is bad, what was in force stays,
 * and the log says so.
 */
import { statSync } from 'node:fs'

/** Something that came from files. */
export interface FromFiles {
  /** `the certificate`. */
  readonly what: string
  /**
   * Reads it again, and puts it in force. @returns whether it is another one now @throws Error that says what is
   * wrong
   */
  readonly renew: () => boolean
}

interface Teller {
  note(info: string): void
  warn(info: string): void
}

/** The terminal, or the login, in which this process was started may have gone: it stays. */
const nothingToRead = 'SIGHUP ignored: use SIGTERM to stop this process'

export function renewAll(fromFiles: readonly FromFiles[], teller: Teller): void {
  if (fromFiles.length === 0) return teller.note(nothingToRead)
  const renewed: string[] = []
  for (const { what, renew } of fromFiles) {
    try {
      if (renew()) renewed.push(what)
    } catch (error) {
      teller.warn(`SIGHUP: ${what} not reloaded: ${(error as Error).message}`)
    }
  }
  teller.note(`SIGHUP: ${renewed.length === 0 ? 'nothing changed' : `reloaded ${renewed.join(', ')}`}`)
}

/** @param first what was read when the process began: a pipe can be read only once */
export function renewalOf<Value>(
  what: string,
  first: Value | undefined,
  read: () => Value,
  put: (value: Value) => void,
): FromFiles {
  let last = JSON.stringify(first)
  return {
    what,
    renew: () => {
      const value = read()
      const text = JSON.stringify(value)
      if (text === last) return false
      put(value)
      last = text
      return true
    },
  }
}

/** Such a one is not read again: it has said all, and to open it would stop the process until somebody writes. */
export const isPipe = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFIFO() === true
