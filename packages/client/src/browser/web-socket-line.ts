/**
 * A JSON-lines connection to a server over a browser's WebSocket. Browsers have no read backpressure, so lines that
 * arrive while paused are buffered here. If the buffer overflows, the connection closes, and the client fetches the
 * rest from a server's log once it is ready.
 */
import { maxPlaceBytes } from '@jwp/protocol'
import type { ServerLine } from '../shell/server-line.js'

/** The buffer limit, in characters. A higher value disconnects slow pages less often but uses more memory. */
const mostKept = 4_194_304

export class WebSocketLine implements ServerLine {
  onValue: ServerLine['onValue']
  onUnreadable: ServerLine['onUnreadable']
  onClosed: ServerLine['onClosed']
  readonly #socket: WebSocket
  /** Received lines. Those from index `#next` on have not been dispatched yet. */
  #lines: string[] = []
  #next = 0
  #keptLength = 0
  #isPaused = false
  #isHanding = false
  /** No more data is accepted from the socket. */
  #isOver = false
  #isClosed = false

  constructor(socket: WebSocket) {
    this.#socket = socket
    socket.onmessage = ({ data }: MessageEvent<unknown>) => {
      if (!this.#isOver) this.#take(String(data))
    }
    socket.onclose = () => {
      this.#isOver = true
      this.#hand()
    }
  }

  send(lines: string): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(lines)
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#hand()
  }

  close(): void {
    this.#isClosed = true
    this.#lines = []
    this.#socket.close()
  }

  #take(text: string): void {
    for (const line of text.split('\n')) if (line !== '') this.#lines.push(line)
    this.#keptLength += text.length
    this.#hand()
    if (this.#keptLength <= mostKept || this.#isClosed) return
    this.#isOver = true
    this.#socket.close()
  }

  #hand(): void {
    // Guards against re-entry from a handler that pauses and resumes.
    if (this.#isHanding) return
    this.#isHanding = true
    try {
      while (!this.#isPaused && !this.#isClosed && this.#next < this.#lines.length)
        this.#handOne(this.#lines[this.#next++]!)
    } finally {
      this.#isHanding = false
    }
    if (this.#isPaused || this.#isClosed) return
    this.#lines = []
    this.#next = 0
    this.#keptLength = 0
    if (!this.#isOver) return
    this.#isClosed = true
    this.onClosed?.()
  }

  #handOne(line: string): void {
    let value: unknown
    try {
      value = JSON.parse(line)
    } catch {
      return this.onUnreadable?.('invalid JSON', line.slice(-maxPlaceBytes))
    }
    this.onValue?.(value, line.length, line)
  }
}
