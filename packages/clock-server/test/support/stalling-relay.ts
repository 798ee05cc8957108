/** A TCP relay that can stop reading the server's output while it still forwards the client's. */
import type { ExecutionContext } from 'ava'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'

export class StallingRelay {
  readonly #server: Server
  readonly #target: Socket
  private constructor(server: Server, target: Socket) {
    this.#server = server
    this.#target = target
  }

  /** Starts a relay for a single connection to `targetPort`. */
  static async before(t: ExecutionContext, targetPort: number): Promise<StallingRelay> {
    const target = connect(targetPort, '127.0.0.1')
    target.on('error', () => undefined)
    const server = createServer((socket) => {
      socket.on('error', () => undefined)
      socket.pipe(target).pipe(socket)
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    t.teardown(() => {
      target.destroy()
      server.close()
    })
    return new StallingRelay(server, target)
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  stopReading(): void {
    this.#target.unpipe()
    this.#target.pause()
  }
}
