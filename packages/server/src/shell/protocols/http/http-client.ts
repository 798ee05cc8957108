/** Presents HTTP requests to the server as a client connection. */
import type { IncomingMessage } from 'node:http'
import { certificateOf, hostOf, isFromThisMachine, reachedAtOf } from '@jwp/lines'
import { isForwarded } from '@jwp/transport/internal'
import type { LinePosition, ServerCommand } from '@jwp/protocol'
import { sseMessages, type StreamEvent } from '@jwp/server/core'
import type { MessageBatch } from '../../../core/broker/common/stream-event.js'
import { heapCosts } from '../../../core/broker/quotas/heap-costs.js'
import type { BrokerCommand, ClientTransport } from '../../clients/client-connection.js'
import { nodePlatform } from '../../common/platform.js'

export interface HttpClientHandlers {
  onAnswer(answer: ServerCommand): void
  onMessage?(position: LinePosition, json: string, batch: MessageBatch): void
  /** The server has closed the client. */
  onEnd(): void
  /** Bytes not yet flushed to the kernel. */
  unsentBytes(): number
}

export class HttpClient implements ClientTransport {
  onCommand: ((command: BrokerCommand) => void) | undefined = undefined
  onEnded: ClientTransport['onEnded']
  onClosed: ClientTransport['onClosed']
  onOver: ClientTransport['onOver']
  onBlocked: ClientTransport['onBlocked']
  onDrained: ClientTransport['onDrained']
  readonly dialect = 'lines'
  readonly remoteHost: string
  readonly isRemote: boolean
  readonly reachedAt: string
  readonly certificate: ClientTransport['certificate']
  readonly heldBytes: number
  readonly #socket: IncomingMessage['socket']
  readonly #handlers: HttpClientHandlers
  /** Commands queued while paused. */
  #waiting: BrokerCommand[] = []
  #isPaused = false
  #isOver = false

  constructor({ socket, url = '', headers, rawHeaders }: IncomingMessage, handlers: HttpClientHandlers) {
    this.remoteHost = hostOf(socket)
    this.isRemote = isForwarded({ headers }) || !isFromThisMachine(socket)
    this.reachedAt = reachedAtOf(socket)
    this.certificate = certificateOf(socket)
    this.heldBytes = heapCosts.httpHead(url, rawHeaders)
    this.#socket = socket
    this.#handlers = handlers
  }

  get isOver(): boolean {
    return this.#isOver
  }

  get unsentBytes(): number {
    return this.#isOver ? 0 : this.#handlers.unsentBytes()
  }

  send(command: BrokerCommand): void {
    if (this.#isOver) return
    if (this.#isPaused) this.#waiting.push(command)
    else this.onCommand?.(command)
  }

  /** The peer has disconnected. */
  leave(isReset = false): void {
    if (this.#isOver) return
    this.#isOver = true
    this.onClosed?.(isReset)
  }

  deliver(events: readonly StreamEvent[]): number {
    let bytes = 0
    for (const event of events)
      if (event.run === undefined) this.writeCommand(event.command)
      else
        for (const { position, json } of sseMessages(event, nodePlatform)) {
          if (!this.#isOver) this.#handlers.onMessage?.(position, json, event)
          bytes += Buffer.byteLength(json) + 1
        }
    return bytes
  }

  writeCommand(command: ServerCommand): void {
    if (!this.#isOver) this.#handlers.onAnswer(command)
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    for (const command of this.#waiting.splice(0)) this.onCommand?.(command)
  }

  close(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#handlers.onEnd()
    // Report the close asynchronously, as a socket does.
    setImmediate(() => this.onOver?.(false))
  }

  destroy(): void {
    this.close()
    this.#socket.destroy()
  }

  /** The HTTP server manages the underlying connection. */
  keepAlive(): void {
    // Nothing to do.
  }
}
