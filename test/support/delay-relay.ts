/**
 * A TCP relay that delays all data while keeping its order, and can simulate a partition. Only the TCP handshake is not
 * delayed.
 */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import type { ExecutionContext } from 'ava'
import { freePort } from '@jwp/transport'

export class DelayRelay {
  readonly port: number
  /** How long a new connection waits to be passed on, as in the accept queue of a busy server. */
  queueMs = 0
  readonly #oneWayMs: number
  readonly #targetPort: number
  readonly #sockets = new Set<Socket>()
  readonly #waiting: (() => void)[] = []
  #isPartitioned = false
  #spared: ReadonlySet<Socket> = new Set()

  private constructor(port: number, targetPort: number, oneWayMs: number) {
    this.port = port
    this.#targetPort = targetPort
    this.#oneWayMs = oneWayMs
  }

  /** @param port the relay's own port; by default a free one */
  static async to(
    t: ExecutionContext,
    targetPort: number,
    oneWayMs: number,
    port?: number,
  ): Promise<DelayRelay> {
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (near) => {
      relay.#join(near)
    })
    const wanted = port ?? (await freePort())
    await new Promise<void>((resolve) => server.listen(wanted, '127.0.0.1', resolve))
    const relay = new DelayRelay((server.address() as AddressInfo).port, targetPort, oneWayMs)
    t.teardown(() => {
      server.close()
      for (const socket of relay.#sockets) socket.destroy()
    })
    return relay
  }

  /** Starts a partition: no data passes, and neither end is notified. It may spare the open connections. */
  partition({ sparesOpen = false } = {}): void {
    this.#spared = new Set(sparesOpen ? this.#sockets : [])
    this.#isPartitioned = true
  }

  /** Ends the partition, and delivers the data that was held back. */
  heal(): void {
    this.#isPartitioned = false
    for (const pass of this.#waiting.splice(0)) pass()
  }

  #join(near: Socket): void {
    const far = connect({ host: '127.0.0.1', port: this.#targetPort, noDelay: true, allowHalfOpen: true })
    this.#carry(near, far)
    this.#carry(far, near)
    if (this.queueMs === 0) return
    near.pause()
    setTimeout(() => near.resume(), this.queueMs)
  }

  #carry(from: Socket, to: Socket): void {
    this.#sockets.add(from)
    from.on('error', () => undefined)
    from.on('data', (chunk: Buffer) => {
      this.#later(from, () => to.write(chunk))
    })
    from.once('end', () => {
      this.#later(from, () => to.end())
    })
    from.once('close', (hadError) => {
      this.#sockets.delete(from)
      if (hadError || !from.readableEnded) this.#later(from, () => to.destroy())
    })
  }

  #later(from: Socket, pass: () => void): void {
    setTimeout(() => {
      if (this.#isPartitioned && !this.#spared.has(from)) this.#waiting.push(pass)
      else pass()
    }, this.#oneWayMs)
  }
}
