/** A client that opens one connection at a time by itself, without the client library. */
import type { ServerCommand } from '@jwp/protocol'
import { ClientProcess, type ClientWatch } from './client-process.js'
import { Dialler } from './dialler.js'
import type { LineSocket } from './line-socket.js'

export abstract class DiallingClient<Watch extends ClientWatch> extends ClientProcess<Watch> {
  protected readonly dialler = new Dialler(this.parts, this.host)
  protected readonly retryMs: number = 150
  protected attempt = 0
  /** When the connection opened, or last brought a line. */
  protected heardMs = 0
  #redirect: string | undefined

  protected abstract opened(socket: LineSocket): void
  protected abstract heard(message: ServerCommand, endpoint: string): void
  protected abstract closed(): void

  protected override get socket(): LineSocket | undefined {
    return this.dialler.socket
  }

  protected override begin(): void {
    this.#connect()
  }

  #connect(): void {
    const endpoint = this.#redirect ?? this.nextEndpoint()
    this.#redirect = undefined
    this.dialler.dial(endpoint, {
      opened: (socket) => {
        this.heardMs = this.parts.queue.nowMs
        this.opened(socket)
      },
      line: (text) => {
        this.heardMs = this.parts.queue.nowMs
        this.heard(JSON.parse(text) as ServerCommand, endpoint)
      },
      closed: () => this.closed(),
      failed: () => this.reconnect(),
    })
  }

  protected override end(): void {
    this.dialler.crash()
  }

  protected nextEndpoint(): string {
    const { servers } = this.options
    return servers[this.attempt++ % servers.length]!
  }

  protected follow({ hostname, port }: Extract<ServerCommand, { command: 'REDIRECT' }>): void {
    if (this.options.isProbe !== true) this.#redirect = `${hostname}:${port}`
    this.dialler.close()
    this.reconnect()
  }

  protected reconnect(): void {
    this.endpoint = undefined
    this.parts.queue.after(this.parts.random.between(0.5, 1.5) * this.retryMs, () => {
      if (this.isAlive && this.socket === undefined) this.#connect()
    })
  }
}
