/** A client that speaks by requests over HTTP. To the rest of the server it is a connection like others. */
import type { IncomingMessage } from 'node:http'
import { hostOf, reachedAtOf, readUtf8ClientLine } from '@jwp/lines'
import { commandLine, type ClientLine } from '@jwp/protocol'
import type { ClientConnection } from '../../client-connection.js'

export interface HttpClientHandlers {
  /** Finished lines, one or more. */
  onLines(lines: Buffer): void
  /** The server wants nothing more of it. */
  onEnd(): void
  /** Written, and not taken by the system yet. */
  unsentBytes(): number
}

export class HttpClient implements ClientConnection {
  onClientLine: ClientConnection['onClientLine']
  onActivityLines: ClientConnection['onActivityLines']
  onGarbled: ClientConnection['onGarbled']
  onEnded: ClientConnection['onEnded']
  onClosed: ClientConnection['onClosed']
  onOver: ClientConnection['onOver']
  onBlocked: ClientConnection['onBlocked']
  onDrained: ClientConnection['onDrained']
  readonly dialect = 'lines'
  readonly remoteHost: string
  readonly reachedAt: string
  readonly #handlers: HttpClientHandlers
  /** What was said while nothing was to be read. */
  #waiting: ClientLine[] = []
  #isPaused = false
  #isOver = false

  constructor({ socket }: IncomingMessage, handlers: HttpClientHandlers) {
    this.remoteHost = hostOf(socket)
    this.reachedAt = reachedAtOf(socket)
    this.#handlers = handlers
  }

  get isOver(): boolean {
    return this.#isOver
  }

  get unsentBytes(): number {
    return this.#isOver ? 0 : this.#handlers.unsentBytes()
  }

  /** Says a line to the server, as if it had come over a socket. */
  say(line: Buffer): void {
    if (this.#isOver) return
    const read = readUtf8ClientLine(line)
    if (!read.ok) this.onGarbled?.(read.info, line)
    else if (this.#isPaused) this.#waiting.push(read.line)
    else this.onClientLine?.(read.line)
  }

  sayCommand(command: object): void {
    this.say(Buffer.from(JSON.stringify(command)))
  }

  /** The other end has gone. */
  leave(isReset = false): void {
    if (this.#isOver) return
    this.#isOver = true
    this.onClosed?.(isReset)
  }

  write(lines: Uint8Array): void {
    if (!this.#isOver) this.#handlers.onLines(Buffer.from(lines.buffer, lines.byteOffset, lines.byteLength))
  }

  writeCommand(command: object): void {
    this.write(Buffer.from(commandLine(command)))
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    for (const line of this.#waiting.splice(0)) this.onClientLine?.(line)
  }

  close(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#handlers.onEnd()
    // As of a socket: not before this function has returned.
    setImmediate(() => this.onOver?.(false))
  }

  /** The system looks after the connection that the requests come over. */
  keepAlive(): void {
    // Nothing to do.
  }
}
