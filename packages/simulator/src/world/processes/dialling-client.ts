/** A client that opens one connection at a time by itself, without the client library. */
import { ClientProcess, type ClientWatch } from './client-process.js'
import type { LineSocket } from './line-socket.js'

export abstract class DiallingClient<Watch extends ClientWatch> extends ClientProcess<Watch> {
  protected override socket: LineSocket | undefined = undefined
  protected cancelDialling: (() => void) | undefined

  protected abstract connect(): void

  protected override begin(): void {
    this.connect()
  }

  protected override end(): void {
    this.cancelDialling?.()
    this.socket?.connection.crashFrom('dialler')
    this.socket = undefined
  }

  protected reconnectAfter(meanMs: number): void {
    this.parts.queue.after(this.parts.random.between(0.5, 1.5) * meanMs, () => {
      if (this.isAlive && this.socket === undefined) this.connect()
    })
  }
}
