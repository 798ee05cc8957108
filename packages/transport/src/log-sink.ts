/**
 * Shields a process from its log's destination. A full disk, or a pipe whose reader has died or stalled, must neither
 * end the process nor fill its memory.
 */
import { Writable } from 'node:stream'
import { visibleLines } from '@jwp/protocol'

/** Lines are dropped while the target has more than this buffered. */
const maxUnreadBytes = 1_048_576

/** The part of a writable stream that the log needs. */
export interface LogTarget {
  /** The amount of buffered output. */
  readonly writableLength?: number
  write(text: string, done: (error?: Error | null) => void): unknown
  on(event: 'error', listener: (error: Error) => void): unknown
}

/** Streams whose errors are handled already: many sinks may share one. */
const guarded = new WeakSet<LogTarget>()

export class LogSink extends Writable {
  readonly #target: LogTarget
  /** The number of lines dropped since the last successful write. */
  #lost = 0

  /** @param target is never closed by the sink, which handles its errors from now on */
  constructor(target: LogTarget) {
    super({ decodeStrings: false })
    this.#target = target
    if (guarded.has(target)) return
    guarded.add(target)
    // Each write's callback handles its own failure, but an unhandled 'error' event would end the process.
    target.on('error', () => undefined)
  }

  override _write(line: string | Buffer, _encoding: BufferEncoding, done: () => void): void {
    if ((this.#target.writableLength ?? 0) > maxUnreadBytes) this.#lost++
    else {
      this.#reportDropped()
      this.#forward(line, 1)
    }
    done()
  }

  #reportDropped(): void {
    if (this.#lost === 0) return
    const lost = this.#lost
    this.#lost = 0
    this.#forward(`(${lost} lines of this log could not be written)\n`, lost)
  }

  #forward(text: string | Buffer, lines: number): void {
    // Escape control characters, because logs quote unauthenticated peers and are read on terminals. An escaped JSON
    // line still parses to the same value.
    this.#target.write(visibleLines(text.toString()), (error) => {
      if (error) this.#lost += lines
    })
  }
}
