/** JSON lines over one connection, as a shell frames them: bytes out, whole lines in. */
import type { Platform } from '@jwp/protocol'
import type { Connection, ConnectionEnd, Side } from '../network/connection.js'

export interface LineHandler {
  line(text: string): void
  /** Consumes leading lines of a chunk, and returns the rest. If absent, all lines go to `line`. */
  lines?(text: string): string
  /** Part of a chunk has arrived: `bytes` of it, within `forMs`. */
  progressed?(bytes: number, forMs: number): void
  closed(info: string): void
  /** After a local close: reports how the connection ended at the peer. */
  over?(info: string): void
}

export class LineSocket implements ConnectionEnd {
  readonly connection: Connection
  readonly #side: Side
  readonly #platform: Platform
  readonly #handler: LineHandler
  #out = ''
  #isPaused = false
  #isHeld = false
  /** The lines, and perhaps the close event, that arrived while reading was paused. */
  #unread: (() => void)[] = []

  constructor(connection: Connection, side: Side, platform: Platform, handler: LineHandler) {
    this.connection = connection
    this.#side = side
    this.#platform = platform
    this.#handler = handler
  }

  writeLine(text: string): void {
    this.#out += `${text}\n`
  }

  writeChunks(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.#out += this.#platform.decodeUtf8(chunk)
  }

  /** Buffers all writes until `release`, which sends them as one frame. */
  hold(): void {
    this.#isHeld = true
  }

  release(): void {
    this.#isHeld = false
    this.flush()
  }

  flush(): void {
    if (this.#out === '' || this.#isHeld) return
    this.connection.send(this.#side, this.#out)
    this.#out = ''
  }

  close(): void {
    this.flush()
    this.connection.closeFrom(this.#side)
  }

  /** Stop reading. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    while (!this.#isPaused) {
      const read = this.#unread.shift()
      if (read === undefined) return
      read()
    }
  }

  arrived(frame: unknown): void {
    const text = frame as string
    const lines = ((this.#isPaused ? undefined : this.#handler.lines?.(text)) ?? text).split('\n')
    lines.pop()
    for (const line of lines) this.#read(() => this.#handler.line(line))
  }

  progressed(frame: unknown, share: number, forMs: number): void {
    if (!this.#isPaused) this.#handler.progressed?.(Math.floor(share * (frame as string).length), forMs)
  }

  closed(info: string): void {
    this.#read(() => this.#handler.closed(info))
  }

  over(info: string): void {
    this.#handler.over?.(info)
  }

  #read(read: () => void): void {
    if (this.#isPaused) this.#unread.push(read)
    else read()
  }
}
