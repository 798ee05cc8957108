/** The connection of one provider. It outlives the unmount and mount with which StrictMode tests an effect. */
import { connect, type Connection, type ConnectOptions } from '@jwp/client'

export class SharedConnection {
  #opening: { readonly promise: Promise<Connection>; readonly close: () => void } | undefined
  #mounts = 0
  #isClosed = false

  constructor(private readonly options: () => ConnectOptions) {}

  /** Connects at the first call, since a child's effect runs before its provider's. */
  get(): Promise<Connection> {
    return (this.#opening ??= open(this.options())).promise
  }

  /** @returns the function that unmounts it */
  mount(): () => void {
    if (this.#isClosed) this.#opening = undefined
    this.#isClosed = false
    this.#mounts++
    return () => {
      this.#mounts--
      queueMicrotask(() => {
        this.#isClosed = this.#mounts === 0
        if (this.#isClosed) this.#opening?.close()
      })
    }
  }
}

function open(options: ConnectOptions): { promise: Promise<Connection>; close: () => void } {
  const aborter = new AbortController()
  let connection: Connection | undefined
  const promise = connect({ withinMs: Infinity, ...options, signal: aborter.signal }).then(
    (opened) => (connection = opened),
  )
  // An open connection first finishes its sends.
  return { promise, close: () => void (connection?.close() ?? aborter.abort()) }
}
