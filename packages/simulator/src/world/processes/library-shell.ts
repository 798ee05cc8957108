/** The shell of `@jwp/client` in a simulation: drives the real core with simulated timers and sockets. */
import {
  ClientCore,
  defaultClientLimits,
  type ClientEffect,
  type ClientInput,
  type ClientOptions,
} from '@jwp/client/core'
import { MachineDriver, type ClientCommand, type Endpoint } from '@jwp/protocol'
import type { ConnectionEnd } from '../network/connection.js'
import type { Surroundings } from '../surroundings.js'
import { LineSocket } from './line-socket.js'

/** The program that uses the library. */
export interface LibraryProgram {
  /** Every effect, after the shell has done its part. */
  execute(effect: ClientEffect): void
  /** A line of the server, which the program passes on to the core. */
  read(text: string, endpoint: string): void
  /** What goes on the wire for a command. */
  complete?(command: ClientCommand): ClientCommand
  connected?(): void
  disconnected?(): void
}

export class LibraryShell {
  core: ClientCore | undefined
  socket: LineSocket | undefined
  /** `host:port` of the last connection attempt. */
  dialled = ''
  readonly #parts: Surroundings
  readonly #host: string
  readonly #program: LibraryProgram
  #driver: MachineDriver<ClientInput, ClientEffect> | undefined
  #cancelDialling: (() => void) | undefined

  constructor(parts: Surroundings, host: string, program: LibraryProgram) {
    this.#parts = parts
    this.#host = host
    this.#program = program
  }

  /** Creates a core, which waits for the input `start`. */
  open(servers: readonly string[], options: Omit<ClientOptions, 'seeds' | 'limits'>): ClientCore {
    const { queue } = this.#parts
    const seeds = servers.map((text): Endpoint => {
      const colon = text.lastIndexOf(':')
      return { hostname: text.slice(0, colon), port: Number(text.slice(colon + 1)) }
    })
    this.core = new ClientCore({ ...options, seeds, limits: defaultClientLimits })
    const driver = new MachineDriver<ClientInput, ClientEffect>(this.core, {
      clock: { nowMs: () => Math.floor(queue.nowMs), at: (atMs, call) => queue.cancellableAt(atMs, call) },
      alarms: 'anew',
      execute: (effects) => {
        for (const effect of effects) this.#execute(effect)
        this.socket?.flush()
      },
      due: () => {
        driver.handle({ type: 'tick' })
      },
    })
    this.#driver = driver
    return this.core
  }

  handle(input: ClientInput): void {
    this.#driver?.handle(input)
  }

  stop(): void {
    this.#driver?.stop()
    this.core = this.#driver = undefined
  }

  crash(): void {
    this.stop()
    this.#cancelDialling?.()
    this.socket?.connection.crashFrom('dialler')
    this.socket = undefined
  }

  #execute(effect: ClientEffect): void {
    if (effect.type === 'dial') this.#dial(`${effect.endpoint.hostname}:${effect.endpoint.port}`)
    else if (effect.type === 'send')
      this.socket?.writeLine(JSON.stringify(this.#program.complete?.(effect.command) ?? effect.command))
    else if (effect.type === 'pause') this.socket?.pause()
    else if (effect.type === 'resume') this.socket?.resume()
    else if (effect.type === 'disconnect') {
      this.#cancelDialling?.()
      this.socket?.close()
      this.#lose()
    }
    this.#program.execute(effect)
  }

  #lose(): void {
    this.socket = undefined
    this.#program.disconnected?.()
  }

  #dial(endpoint: string): void {
    this.dialled = endpoint
    this.#cancelDialling = this.#parts.network.dial(this.#host, endpoint, 'client', {
      opened: (connection): ConnectionEnd => {
        const socket: LineSocket = new LineSocket(connection, 'dialler', this.#parts.platform, {
          line: (text) => {
            if (this.socket === socket) this.#program.read(text, endpoint)
          },
          closed: () => {
            if (this.socket !== socket) return
            this.#lose()
            this.handle({ type: 'disconnected' })
          },
        })
        this.socket = socket
        this.#program.connected?.()
        this.handle({ type: 'connected' })
        return socket
      },
      failed: (_why, info) => this.handle({ type: 'connect-failed', info }),
    })
  }
}
