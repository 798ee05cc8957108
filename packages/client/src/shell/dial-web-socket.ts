/** Node's connection to a `ws://` or `wss://` URL. Its library is loaded when the first one is dialled. */
import type { Socket as NetSocket } from 'node:net'
import type { DialAttempt, DialTls } from '@jwp/lines'
import { hostNames } from '@jwp/lines/internal'
import { maxPlaceBytes } from '@jwp/protocol'
import type { WebSocket } from 'ws'
import { webSocketBatchLength, type DialOutcome, type ServerConnection } from './server-connection.js'

/** A peer that does not answer our close frame must not keep the program alive. */
const closeTimeoutMs = 2_000

export function dialWebSocket(url: string, tls: DialTls | undefined, outcome: DialOutcome): DialAttempt {
  let socket: WebSocket | undefined
  let isOver = false
  const fail = (error: Error): void => {
    if (!isOver) outcome.onFailure(`${url.split('?', 1)[0]!} cannot be reached: ${error.message}`)
    isOver = true
  }
  import('ws')
    .then(({ WebSocket: Socket }) => {
      if (isOver) return
      const trust = tls && { secureContext: tls.context }
      const options = { ...trust, perMessageDeflate: false, lookup: hostNames.forNode() }
      const opening = (socket = new Socket(url, 'jwp.v1', options))
      opening.on('error', fail)
      opening.once('upgrade', ({ socket: stream }) => {
        opening.once('open', () => {
          isOver = true
          outcome.onOpen(new NodeWebSocketConnection(opening, stream))
        })
      })
    })
    .catch(fail)
  return {
    cancel: () => {
      if (!isOver) socket?.terminate()
      isOver = true
    },
  }
}

class NodeWebSocketConnection implements ServerConnection {
  onValue: ServerConnection['onValue']
  onUnreadable: ServerConnection['onUnreadable']
  onClosed: ServerConnection['onClosed']
  onProgress?: () => void
  readonly batchLength = webSocketBatchLength
  readonly #socket: WebSocket
  /** Received lines, undispatched from index `#next` on. Undefined marks the end of the connection. */
  #lines: (string | undefined)[] = []
  #next = 0
  #isPaused = false
  #isClosed = false

  /** @param stream the socket that carries the frames */
  constructor(socket: WebSocket, stream: NetSocket) {
    this.#socket = socket
    let hasCompleted = false
    // This runs after the listener of `ws`, which has emitted the messages that the chunk completes.
    stream.on('data', () => {
      if (!hasCompleted) this.onProgress?.()
      hasCompleted = false
    })
    socket.on('message', (data: Buffer) => {
      hasCompleted = true
      for (const line of data.toString().split('\n')) if (line !== '') this.#lines.push(line)
      this.#dispatch()
    })
    socket.on('close', () => {
      this.#lines.push(undefined)
      this.#dispatch()
    })
  }

  send(lines: string): void {
    this.#socket.send(lines)
  }

  pause(): void {
    this.#isPaused = true
    this.#socket.pause()
  }

  resume(): void {
    this.#isPaused = false
    this.#socket.resume()
    this.#dispatch()
  }

  close(): void {
    this.#isClosed = true
    this.#socket.resume()
    this.#socket.close()
    setTimeout(() => this.#socket.terminate(), closeTimeoutMs).unref()
  }

  #dispatch(): void {
    while (!this.#isPaused && !this.#isClosed && this.#next < this.#lines.length) {
      const line = this.#lines[this.#next++]
      if (line === undefined) this.onClosed?.()
      else this.#dispatchLine(line)
    }
    if (this.#next < this.#lines.length && !this.#isClosed) return
    this.#lines = []
    this.#next = 0
  }

  #dispatchLine(line: string): void {
    let value: unknown
    try {
      value = JSON.parse(line)
    } catch {
      return this.onUnreadable?.('it is not JSON', line.slice(-maxPlaceBytes))
    }
    this.onValue?.(value, line.length, line)
  }
}
