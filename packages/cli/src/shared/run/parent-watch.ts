/**
 * Stops a local cluster's autoscaled servers together with the cluster. They are detached from the server that started
 * them, and so have no IPC channel. Instead each holds an idle TCP connection to this process, and shuts down when it
 * closes, which happens even if this process is killed.
 */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'

/** The environment variable through which descendants inherit the watch's port. */
const variable = 'JWP_PARENT_WATCH'

const loopback = '127.0.0.1'
/** Far more than a local cluster needs. The limit stops an unknown peer from exhausting this process's sockets. */
const maxHolders = 1_000

export class ParentWatch {
  readonly #server: Server
  readonly #holders = new Set<Socket>()

  static async open(): Promise<ParentWatch> {
    const parentWatch = new ParentWatch()
    parentWatch.#server.listen(0, loopback)
    await once(parentWatch.#server, 'listening')
    return parentWatch
  }

  private constructor() {
    this.#server = createServer((holder) => {
      this.#holders.add(holder)
      holder.once('close', () => this.#holders.delete(holder))
      holder.on('error', () => undefined)
      // A socket that is not read never reports its end.
      holder.resume()
    })
    this.#server.maxConnections = maxHolders
    this.#server.unref()
  }

  /** The environment to give the cluster's servers, so that the processes they start can find this watch. */
  get environment(): Record<string, string> {
    return { [variable]: String((this.#server.address() as AddressInfo).port) }
  }

  /** Asks all connected processes to shut down. Resolves when they have exited, or after `limitMs`. */
  async shutDownAll(limitMs: number): Promise<void> {
    const gone = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    for (const holder of this.#holders) holder.end()
    const leaveTimer = setTimeout(() => {
      for (const holder of this.#holders) holder.destroy()
    }, limitMs)
    await gone
    clearTimeout(leaveTimer)
  }
}

/** Calls back when the local cluster that this process belongs to stops. Does nothing outside such a cluster. */
export function watchParent(onClusterEnd: () => void): void {
  // Direct children have an IPC channel, and their supervisor decides the order in which they stop.
  if (process.channel || process.env[variable] === undefined) return
  const socket = connect({
    host: loopback,
    port: Number(process.env[variable]),
    // Keep this half open until the process exits, which is how the watch detects the exit.
    allowHalfOpen: true,
  })
  socket.on('end', onClusterEnd)
  socket.on('error', onClusterEnd)
  socket.resume()
  socket.unref()
}
