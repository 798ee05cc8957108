/**
 * A TCP relay that simulates a network partition between two processes, without privileges and without either side
 * being notified.
 *
 * During a partition it holds back all data, including the close, and forwards it afterwards, as TCP does when a cable
 * is plugged back in. One difference: a connection opened during a partition is accepted and then stays silent, as with
 * a stopped process.
 */
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { RelayedConnection, type Flow } from './relayed-connection.js'

export interface RelayOptions {
  /** Address to listen on; `127.0.0.1` by default. */
  readonly host?: string
  /** 0 (default): any free port. */
  readonly port?: number
  readonly target: { readonly host: string; readonly port: number }
}

/** The default flow: both directions pass. */
const open: Flow = { toTarget: true, fromTarget: true }

export class Relay {
  readonly host: string
  readonly port: number
  readonly #target: RelayOptions['target']
  readonly #connections = new Set<RelayedConnection>()
  #server: Server | undefined
  #flowFor: (from: string) => Flow = () => open

  private constructor(server: Server, options: RelayOptions) {
    this.#target = options.target
    this.host = options.host ?? '127.0.0.1'
    this.port = (server.address() as AddressInfo).port
    this.#server = server
    server.on('connection', this.#accepted)
  }

  /** @throws EADDRINUSE or EADDRNOTAVAIL if the port cannot be bound */
  static async listen(options: RelayOptions): Promise<Relay> {
    return new Relay(await listening(options.host ?? '127.0.0.1', options.port ?? 0), options)
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  /** Sets the flow of current and future connections. `flowFor` is called with each connection's source address. */
  setFlow(flowFor: (from: string) => Flow): void {
    this.#flowFor = flowFor
    for (const connection of this.#connections) connection.setFlow(flowFor(connection.from))
  }

  /** Stops listening, so that new connections are refused. Existing ones stay open. */
  refuse(): void {
    this.#server?.close()
    this.#server = undefined
  }

  /**
   * Accepts connections again.
   * @throws if another process has taken the port meanwhile
   */
  async accept(): Promise<void> {
    if (this.#server !== undefined) return
    const server = await listening(this.host, this.port)
    server.on('connection', this.#accepted)
    this.#server = server
  }

  /** Closes all connections, or those from the chosen addresses. Unlike in a partition, both sides see the close. */
  dropConnections(isChosen: (from: string) => boolean = () => true): void {
    for (const connection of this.#connections) if (isChosen(connection.from)) connection.destroy()
  }

  close(): void {
    this.refuse()
    this.dropConnections()
  }

  readonly #accepted = (socket: Socket): void => {
    const connection = new RelayedConnection(socket, this.#target, () => {
      this.#connections.delete(connection)
    })
    this.#connections.add(connection)
    connection.setFlow(this.#flowFor(connection.from))
  }
}

async function listening(host: string, port: number): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen({ host, port }, () => {
      server.off('error', reject)
      resolve()
    })
  })
  server.on('error', () => undefined)
  return server
}
