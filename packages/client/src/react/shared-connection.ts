/** The connection of one provider. It outlives the unmount and mount with which StrictMode tests an effect. */
import { connect, type Connection, type ConnectOptions, type Payload, type Receipt } from '@jwp/client'

interface Opening {
  readonly promise: Promise<Connection>
  readonly aborter: AbortController
  connection?: Connection
}

export class SharedConnection {
  #opening: Opening | undefined
  #mounts = 0
  #isClosed = false
  /** Is told why an attempt before the first login has failed. */
  onFailedAttempt: (reason: string) => void = () => undefined

  constructor(private readonly options: () => ConnectOptions) {}

  /** Connects at the first call, since a child's effect runs before its provider's. */
  get(): Promise<Connection> {
    return (this.#opening ??= open(this.options(), (reason) => this.onFailedAttempt(reason))).promise
  }

  /** Before the first login, it keeps a copy, since the caller may reuse its object. */
  async send(activity: Payload, options: Parameters<Connection['send']>[1]): Promise<Receipt> {
    const connection = this.#opening?.connection
    if (connection !== undefined) return connection.send(activity, options)
    const copy = JSON.parse(JSON.stringify(activity)) as Payload
    return (await this.get()).send(copy, options)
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
        // An open connection first finishes its sends.
        if (this.#isClosed) void (this.#opening?.connection?.close() ?? this.#opening?.aborter.abort())
      })
    }
  }
}

function open(options: ConnectOptions, onFailedAttempt: (reason: string) => void): Opening {
  const aborter = new AbortController()
  const listener = { [Symbol.for('jwp.failedAttempt')]: (_: unknown, info: string) => onFailedAttempt(info) }
  const connecting = connect({ withinMs: Infinity, ...options, ...listener, signal: aborter.signal })
  const opening: Opening = { aborter, promise: connecting.then((opened) => (opening.connection = opened)) }
  return opening
}
