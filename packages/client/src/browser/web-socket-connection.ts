/**
 * A JSON-lines connection to a server over a browser's WebSocket. Browsers have no read backpressure, so lines that
 * arrive while paused are buffered here. If the buffer overflows, the connection closes, and the client fetches the
 * rest from a server's log once it is ready.
 */
import { maxPlaceBytes } from '@jwp/protocol'
import { webSocketBatchLength, type ServerConnection } from '../shell/server-connection.js'

/** The buffer limit, in characters. A higher value disconnects slow pages less often but uses more memory. */
const maxBufferedLength = 4_194_304
/** More than any line of a real server. Of a longer one only the end is kept, which has its log position. */
const maxLineLength = 25_165_824

/** With this subprotocol, the server may continue a line in its next message. */
export const splitSubprotocol = 'jwp.v1.split'

export class WebSocketConnection implements ServerConnection {
  onValue: ServerConnection['onValue']
  onUnreadable: ServerConnection['onUnreadable']
  onClosed: ServerConnection['onClosed']
  onProgress?: () => void
  readonly batchLength = webSocketBatchLength
  readonly #socket: WebSocket
  /** Received lines. Those from index `#next` on have not been dispatched yet. */
  #lines: string[] = []
  #next = 0
  /** The start of a line that continues in the next message. */
  #partial = ''
  #bufferedLength = 0
  #isPaused = false
  #isDispatching = false
  /** No more data is accepted from the socket. */
  #isOver = false
  #isClosed = false

  constructor(socket: WebSocket) {
    this.#socket = socket
    socket.onmessage = ({ data }: MessageEvent<unknown>) => {
      if (!this.#isOver) this.#receive(String(data))
    }
    socket.onclose = () => {
      this.#isOver = true
      this.#dispatch()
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
    this.#dispatch()
  }

  close(): void {
    this.#isClosed = true
    this.#lines = []
    this.#partial = ''
    this.#socket.close()
  }

  #receive(text: string): void {
    const lines = text.split('\n')
    lines[0] = this.#partial + lines[0]!
    this.#partial = this.#socket.protocol === splitSubprotocol ? lines.pop()! : ''
    // The NUL keeps the rest from being valid JSON.
    if (this.#partial.length > maxLineLength) this.#partial = `\0${this.#partial.slice(-maxPlaceBytes)}`
    for (const line of lines) if (line !== '') this.#lines.push(line)
    this.#bufferedLength += text.length
    if (lines.length === 0) this.onProgress?.()
    this.#dispatch()
    if (!this.#isPaused || this.#bufferedLength <= maxBufferedLength || this.#isClosed) return
    this.#isOver = true
    this.#socket.close()
  }

  #dispatch(): void {
    // Guards against re-entry from a handler that pauses and resumes.
    if (this.#isDispatching) return
    this.#isDispatching = true
    try {
      while (!this.#isPaused && !this.#isClosed && this.#next < this.#lines.length)
        this.#dispatchLine(this.#lines[this.#next++]!)
    } finally {
      this.#isDispatching = false
    }
    if (this.#isPaused || this.#isClosed) return
    this.#lines = []
    this.#next = 0
    this.#bufferedLength = this.#partial.length
    if (!this.#isOver) return
    this.#isClosed = true
    this.onClosed?.()
  }

  #dispatchLine(line: string): void {
    let value: unknown
    try {
      value = JSON.parse(line)
    } catch {
      return this.onUnreadable?.('invalid JSON', line.slice(-maxPlaceBytes))
    }
    this.onValue?.(value, line.length, line)
  }
}
