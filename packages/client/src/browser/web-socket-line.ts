/**
 * The lines of a server over a WebSocket. A browser reads on, whether the page is ready or not. So what comes while nothing
 * may be handed over is kept here; when that becomes too much, the connection ends, and the client fetches the rest from a
 * server's log when it is ready again.
 */
import { maxPlaceBytes } from '@jwp/protocol'
import type { ServerLine } from '../shell/server-line.js'

/** Characters. Raise: fewer connections of a slow page end. Lower: less memory for one. */
const mostKept = 4_194_304

export class WebSocketLine implements ServerLine {
  onValue: ServerLine['onValue']
  onUnreadable: ServerLine['onUnreadable']
  onClosed: ServerLine['onClosed']
  readonly #socket: WebSocket
  /** Lines that were not handed over, from `#next` on. */
  #lines: string[] = []
  #next = 0
  #keptLength = 0
  #isPaused = false
  #isHanding = false
  /** Nothing more will come. */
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
    // A handler that pauses and resumes gets here again.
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
