/**
 * A log file that can be reopened after rotation (logrotate). Lines are written in order, and a write error goes to
 * that line's callback.
 */
import { appendFile, closeSync, openSync } from 'node:fs'
import type { LogTarget } from './log-sink.js'

interface Waiting {
  readonly text: string
  readonly done: (error?: Error | null) => void
}

export class LogFile implements LogTarget {
  readonly #path: string
  #file: number
  readonly #waiting: Waiting[] = []
  #isWriting = false
  /** Characters that are not in the file yet. */
  writableLength = 0

  /** @throws a system error if the file cannot be opened */
  constructor(path: string) {
    this.#path = path
    this.#file = open(path)
  }

  write(text: string, done: (error?: Error | null) => void): void {
    this.#waiting.push({ text, done })
    this.writableLength += text.length
    this.#next()
  }

  /**
   * Reopens the path for all further writes.
   * @throws a system error if that fails, in which case the old file stays in use
   */
  reopen(): void {
    const before = this.#file
    this.#file = open(this.#path)
    // Close the old file only after its current write.
    if (this.#isWriting) this.#waiting.unshift({ text: '', done: () => closeSync(before) })
    else closeSync(before)
  }

  /** Does nothing: errors are passed to each write's callback. */
  on(): this {
    return this
  }

  #next(): void {
    const next = this.#isWriting ? undefined : this.#waiting.shift()
    if (next === undefined) return
    const { text, done } = next
    this.#isWriting = true
    appendFile(this.#file, text, (error) => {
      this.#isWriting = false
      this.writableLength -= text.length
      done(error)
      this.#next()
    })
  }
}

/** The log contains usernames, so only its owner and group may read it. */
const open = (path: string): number => openSync(path, 'a', 0o640)
