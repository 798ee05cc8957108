/** One connection through a relay: two sockets, and two directions that can each be blocked or delayed. */
import { connect, type Socket } from 'node:net'
import { RelayedDirection } from './relayed-direction.js'

/** Which directions of a connection pass. */
export interface Flow {
  /** From the dialling side to the dialled side. */
  readonly toTarget: boolean
  readonly fromTarget: boolean
  /** The one-way latency, in milliseconds (default: 0). */
  readonly oneWayMs?: number
}

export class RelayedConnection {
  /** The connection's source address. */
  readonly from: string
  readonly #toTarget: RelayedDirection
  readonly #fromTarget: RelayedDirection
  readonly #dialler: Socket
  readonly #target: Socket
  #flow: Flow = { toTarget: true, fromTarget: true }
  /** Set when one side has failed. The other side is reset at `knownMs`, after the simulated latency. */
  #broken: { readonly side: 'dialler' | 'target'; readonly knownMs: number } | undefined

  /** `dialler` must be paused. `onGone` is called once, when both sockets are closed. */
  constructor(dialler: Socket, target: { host: string; port: number }, onGone: () => void) {
    this.from = dialler.remoteAddress ?? ''
    const far = connect({ ...target, noDelay: true, allowHalfOpen: true })
    this.#dialler = dialler
    this.#target = far
    this.#toTarget = new RelayedDirection(dialler, far)
    this.#fromTarget = new RelayedDirection(far, dialler)
    let open = 2
    for (const socket of [dialler, far]) {
      // Errors are handled through the 'close' event.
      socket.on('error', () => undefined)
      socket.once('close', (hadError) => {
        open -= 1
        if (hadError || !socket.readableEnded) this.#broke(socket === dialler ? 'dialler' : 'target')
        if (open === 0) onGone()
      })
    }
  }

  setFlow(flow: Flow): void {
    this.#flow = flow
    this.#toTarget.set(flow.toTarget, flow.oneWayMs ?? 0)
    this.#fromTarget.set(flow.fromTarget, flow.oneWayMs ?? 0)
    this.#passOnBreak()
  }

  destroy(): void {
    this.#dialler.destroy()
    this.#target.destroy()
  }

  #broke(side: 'dialler' | 'target'): void {
    if (this.#broken !== undefined) return
    const { oneWayMs = 0 } = this.#flow
    this.#broken = { side, knownMs: performance.now() + oneWayMs }
    if (oneWayMs === 0) this.#passOnBreak()
    else setTimeout(() => this.#passOnBreak(), Math.ceil(oneWayMs) + 1)
  }

  /** Forwards a reset to the other side, unless that direction is partitioned. */
  #passOnBreak(): void {
    if (this.#broken === undefined || performance.now() < this.#broken.knownMs) return
    const { toTarget, fromTarget } = this.#flow
    if (this.#broken.side === 'dialler' && toTarget) this.#target.resetAndDestroy()
    if (this.#broken.side === 'target' && fromTarget) this.#dialler.resetAndDestroy()
  }
}
