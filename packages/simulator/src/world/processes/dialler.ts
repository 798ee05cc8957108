/** A client's connection to one server at a time. A connection that was replaced or closed reports nothing more. */
import type { Surroundings } from '../surroundings.js'
import { LineSocket } from './line-socket.js'

export interface DialHandler {
  opened(socket: LineSocket): void
  line(text: string): void
  /** Part of a line has arrived. */
  progressed?(): void
  closed(): void
  failed(info: string): void
}

export class Dialler {
  socket: LineSocket | undefined
  readonly #parts: Surroundings
  readonly #host: string
  readonly #kind: 'client' | 'mqtt'
  #cancel: (() => void) | undefined

  constructor(parts: Surroundings, host: string, kind: 'client' | 'mqtt' = 'client') {
    this.#parts = parts
    this.#host = host
    this.#kind = kind
  }

  dial(endpoint: string, handler: DialHandler): void {
    this.#cancel = this.#parts.network.dial(this.#host, endpoint, this.#kind, {
      opened: (connection) => {
        const socket: LineSocket = new LineSocket(connection, 'dialler', this.#parts.platform, {
          line: (text) => {
            if (this.socket === socket) handler.line(text)
          },
          progressed: () => {
            if (this.socket === socket) handler.progressed?.()
          },
          closed: () => {
            if (this.socket !== socket) return
            this.socket = undefined
            handler.closed()
          },
        })
        this.socket = socket
        handler.opened(socket)
        return socket
      },
      failed: (_why, info) => handler.failed(info),
    })
  }

  send(command: object): void {
    this.socket?.writeLine(JSON.stringify(command))
    this.socket?.flush()
  }

  close(): void {
    this.#cancel?.()
    this.socket?.close()
    this.socket = undefined
  }

  /** The process is killed. */
  crash(): void {
    this.#cancel?.()
    this.socket?.connection.crashFrom('dialler')
    this.socket = undefined
  }
}
