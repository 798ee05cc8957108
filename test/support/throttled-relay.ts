/**
 * A TCP relay that limits the rate and the total of the bytes sent towards the dialling side, until the limits are
 * lifted. The other direction is unlimited.
 */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import type { ExecutionContext } from 'ava'

const portionsPerSecond = 50

export interface RelayLimits {
  readonly bytesPerSecond: number
  readonly mostBytes: number
}

export class ThrottledRelay {
  /** The port to dial instead of the target's. */
  port = 0
  readonly #sockets = new Set<Socket>()
  readonly #portion: number
  readonly #slowed: (() => void)[] = []

  #left: number

  private constructor({ bytesPerSecond, mostBytes }: RelayLimits) {
    this.#left = mostBytes
    this.#portion = Math.ceil(bytesPerSecond / portionsPerSecond)
  }

  static async to(t: ExecutionContext, targetPort: number, speed: RelayLimits): Promise<ThrottledRelay> {
    const relay = new ThrottledRelay(speed)
    const server = createServer({ noDelay: true }, (near) => {
      relay.#join(near, connect({ host: '127.0.0.1', port: targetPort, noDelay: true }))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    relay.port = (server.address() as AddressInfo).port
    t.teardown(() => {
      server.close()
      for (const socket of relay.#sockets) socket.destroy()
    })
    return relay
  }

  /** Lifts the limits on the current connections. */
  unthrottle(): void {
    for (const unthrottle of this.#slowed.splice(0)) unthrottle()
  }

  #join(near: Socket, far: Socket): void {
    for (const socket of [near, far]) {
      this.#sockets.add(socket)
      socket.on('error', () => undefined)
    }
    near.pipe(far)
    // A `readable` listener that reads nothing makes the socket fill its buffer and then stop. The timer below drains
    // that buffer at the limited rate.
    const wait = (): void => undefined
    far.on('readable', wait)
    const timer = setInterval(() => {
      const bytes = Math.min(this.#portion, this.#left, far.readableLength)
      const taken = (bytes > 0 ? far.read(bytes) : null) as Buffer | null
      if (taken === null) return
      this.#left -= taken.length
      near.write(taken)
    }, 1_000 / portionsPerSecond)
    this.#slowed.push(() => {
      clearInterval(timer)
      far.off('readable', wait)
      far.pipe(near)
    })
    far.once('close', () => {
      clearInterval(timer)
      near.destroy()
    })
    near.once('close', () => far.destroy())
  }
}
