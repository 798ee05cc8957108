/**
 * A server with an incompatible protocol version, installed by mistake at a normal server's address. It answers every
 * request, and sends join requests without backoff.
 */
import { fromWire, type Address, type ServerMessage, type VersionRange } from '@jwp/protocol'
import type { Connection, ConnectionEnd } from '../network/connection.js'
import type { ConnectionKind, Listener } from '../network/network.js'
import type { SeenBy } from '../surroundings.js'

/** An `older` server predates version numbers on the wire. */
export type ForeignEra = 'older' | 'newer'

const newerVersions: VersionRange = [7, 9]

export interface ForeignOptions {
  readonly address: Address
  /** The host of the normal server that this one replaces. */
  readonly host: string
  readonly era: ForeignEra
  /** The interval between join requests, or undefined to send none. */
  readonly knockEveryMs: number | undefined
  /** The servers to which it sends join requests. */
  readonly knocksAt: () => readonly Address[]
}

/** The events that an incompatible server reports to observers. */
export interface ForeignServerWatch {
  foreignAsked(foreign: ForeignServer, host: string, message: ServerMessage): void
  foreignAnswered(foreign: ForeignServer, target: Address, answers: readonly ServerMessage[]): void
}

export class ForeignServer implements Listener {
  readonly options: ForeignOptions
  isAlive = true
  knocks = 0
  readonly #parts: SeenBy<ForeignServerWatch>
  readonly #connections = new Map<Connection, 'dialler' | 'acceptor'>()

  constructor(parts: SeenBy<ForeignServerWatch>, options: ForeignOptions) {
    this.#parts = parts
    this.options = options
    parts.network.listen(this.endpoint, this)
    this.#scheduleRequest()
  }

  get host(): string {
    return this.options.host
  }

  get endpoint(): string {
    const { host, port } = this.options.address
    return `${host}:${port}`
  }

  end(): void {
    if (!this.isAlive) return
    this.isAlive = false
    for (const [connection, side] of this.#connections) connection.crashFrom(side)
    this.#connections.clear()
  }

  accept(connection: Connection, kind: ConnectionKind): ConnectionEnd {
    if (kind !== 'server') {
      connection.closeFrom('acceptor')
      return { arrived: () => undefined, closed: () => undefined }
    }
    this.#connections.set(connection, 'acceptor')
    return {
      arrived: (frame) => {
        for (const message of frame as readonly ServerMessage[]) {
          if (!this.isAlive || !this.#connections.has(connection)) return
          this.#parts.observers.foreignAsked(this, connection.diallerHost, message)
          connection.send('acceptor', [fromWire(this.#answer())])
        }
      },
      closed: () => this.#connections.delete(connection),
    }
  }

  #answer(): object {
    return this.options.era === 'older'
      ? { type: 'REFUSE', why: 'rooted' }
      : { type: 'AUTHENTICATION_FAIL', info: 'we speak another language', versions: newerVersions }
  }

  #scheduleRequest(): void {
    const { knockEveryMs, knocksAt } = this.options
    if (knockEveryMs === undefined) return
    this.#parts.queue.after(knockEveryMs, () => {
      if (!this.isAlive) return
      const targets = knocksAt()
      const target = targets[this.knocks % Math.max(1, targets.length)]
      if (target !== undefined) this.#sendRequest(target)
      this.#scheduleRequest()
    })
  }

  #sendRequest(target: Address): void {
    const question = this.#request(this.knocks++, target.secret)
    this.#parts.network.dial(this.host, `${target.host}:${target.port}`, 'server', {
      opened: (connection) => {
        if (!this.isAlive) {
          connection.crashFrom('dialler')
          return { arrived: () => undefined, closed: () => undefined }
        }
        this.#connections.set(connection, 'dialler')
        const heard: ServerMessage[] = []
        connection.send('dialler', [fromWire(question)])
        return {
          arrived: (frame) => heard.push(...(frame as readonly ServerMessage[])),
          closed: () => {
            if (this.#connections.delete(connection))
              this.#parts.observers.foreignAnswered(this, target, heard)
          },
        }
      },
      failed: () => undefined,
    })
  }

  /** A request in the incompatible format. A normal server can rely only on its `secret` and `versions` fields. */
  #request(k: number, secret: string): object {
    const type = ['AUTHENTICATE', 'PROBE', 'OFFER', 'AUTHENTICATE'][k % 4]!
    const versions = this.options.era === 'newer' ? { versions: newerVersions } : {}
    return { type, secret, dry: k % 4 === 0, greeting: 'hello', ...versions }
  }
}
