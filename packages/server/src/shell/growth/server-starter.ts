/** Starts another server at the core's request, as a local process or through `--autoscale-command`. */
import { randomBytes } from 'node:crypto'
import type { Address, ClockAddresses } from '@jwp/protocol'
import { argvOf, settingsFrom } from '@jwp/protocol/options'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import { autoscaleOptions, ownServerOptions, remoteOptions } from '@jwp/server/options'
import type { AutoscaleOptions } from '../options/server-process-options.js'
import { freePort } from '@jwp/transport'
import { environmentOf, type NewServer } from './new-server.js'
import { startProcess, type StartedProcess, type ProcessSpec } from './start-process.js'

export interface StarterSettings {
  readonly autoscale: AutoscaleOptions
  /** This server's advertised address. */
  readonly self: Address
  /** The host at which a local process reaches this server. */
  readonly nearHost: string
  /** The address on which the new server listens, or undefined for all interfaces. */
  readonly bindHost: string | undefined
  readonly clock: ClockAddresses
  readonly maxClients: number
  readonly handle: (input: ServerInput) => void
  /** Logs a warning. The program's output goes only here, since it may contain details that clients must not see. */
  readonly warn: (info: string) => void
}

export class ServerStarter {
  /** The current attempt. Results of earlier attempts are ignored. */
  #attempt: number | undefined
  #process: StartedProcess | undefined

  constructor(private readonly settings: StarterSettings) {}

  start({ attempt }: ServerEffectOf<'start-server'>): void {
    this.#attempt = attempt
    this.#process = undefined
    this.#begin(attempt).catch((error: unknown) => {
      this.settings.warn(`the server could not be started: ${(error as Error).message}`)
      this.#failed(attempt, 'it could not be started; see the log')
    })
  }

  abandon({ attempt }: ServerEffectOf<'abandon-start'>): void {
    if (attempt !== this.#attempt) return
    this.#attempt = undefined
    this.#reportOutput()
    this.#process?.end()
  }

  async #begin(attempt: number): Promise<void> {
    const port = await freePort(this.settings.bindHost)
    if (attempt !== this.#attempt) return
    const started = startProcess(this.#specFor(port))
    this.#process = started
    const failure = await started.ended
    const { command } = this.settings.autoscale
    // A command may exit successfully once it has launched a server, but a server process that exits will never join.
    if (failure === undefined && command !== undefined) return
    if (attempt !== this.#attempt) return
    this.#reportOutput()
    const what = command === undefined ? 'the new server' : 'the command'
    this.#failed(attempt, `${what}: ${failure ?? 'it ended'}`)
  }

  #specFor(port: number): ProcessSpec {
    const { autoscale, self, nearHost, clock, maxClients } = this.settings
    const { command, maxServers, idleMs } = settingsFrom(autoscaleOptions, autoscale)
    const server: NewServer = {
      host: self.host,
      port,
      secret: randomBytes(16).toString('hex'),
      parent: command === undefined ? { ...self, host: nearHost } : self,
      clock,
      maxClients,
      maxServers,
      idleMs,
    }
    const environment = environmentOf(server)
    if (command !== undefined)
      return {
        file: command,
        args: [],
        shell: true,
        environment: { ...autoscale.commandEnvironment?.(), ...environment },
        port,
      }
    const { file, args, environment: changes } = autoscale.program(port)
    const { host, port: parentPort } = server.parent
    const own = [
      ...argvOf(ownServerOptions, { listenPort: port, endWhenIdleMs: idleMs }),
      ...argvOf(remoteOptions, { host, port: parentPort }),
    ]
    return { file, args: [...args, ...own], shell: false, environment: { ...environment, ...changes }, port }
  }

  #reportOutput(): void {
    const output = this.#process?.lastOutputLine() ?? ''
    if (output !== '') this.settings.warn(`output of the new server: ${output}`)
  }

  #failed(attempt: number, info: string): void {
    if (attempt !== this.#attempt) return
    this.#attempt = undefined
    this.settings.handle({ type: 'start-failed', attempt, info })
  }
}
