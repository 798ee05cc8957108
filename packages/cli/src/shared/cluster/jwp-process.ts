/**
 * A supervised `jwp` child process.
 *
 * It runs in its own process group, so that Ctrl-C reaches only the supervisor, which then stops its children one level
 * at a time. The child exits when its IPC channel closes, so it cannot outlive even a killed supervisor.
 */
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { plannedVariables } from '../config/inheritance.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { shutdownRequest, supervisedMessageOf, type SupervisedMessage } from '../run/supervision.js'
import { Subprocess } from './subprocess.js'

const jwpScript = fileURLToPath(import.meta.resolve('#jwp'))

export interface JwpProcessOptions {
  /** The name used in messages, such as `server b`. */
  readonly label: string
  readonly argv: readonly string[]
  /** Extra environment variables. Pass secrets here, because arguments are visible in the process list. */
  readonly environment?: Readonly<Record<string, string>>
  readonly onLine?: (line: string) => void
}

export class JwpProcess extends Subprocess {
  readonly label: string
  /** Resolves when the child is listening. Rejects with its error message if it exits first. */
  readonly listening: Promise<void>
  #lastLine: string | undefined
  #failure: Extract<SupervisedMessage, { type: 'failed' }> | undefined

  constructor(options: JwpProcessOptions) {
    super([process.execPath, jwpScript, ...options.argv], {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: {
        ...Object.fromEntries(
          Object.entries(process.env).filter(([name]) => !plannedVariables.includes(name)),
        ),
        ...options.environment,
      },
    })
    this.label = options.label
    for (const stream of [this.child.stdout!, this.child.stderr!]) {
      createInterface({ input: stream, crlfDelay: Infinity }).on('line', (line) => {
        this.#lastLine = line
        options.onLine?.(line)
      })
    }
    this.listening = new Promise((resolve, reject) => {
      this.child.on('message', (value) => {
        const message = supervisedMessageOf(value)
        if (message?.type === 'listening') resolve()
        if (message?.type === 'failed') {
          this.#failure = message
          reject(this.#startFailure())
        }
      })
      void this.ended.then(() => reject(this.#startFailure()))
    })
    // A caller that does not wait for `listening` learns of the end from `ended`.
    this.listening.catch(() => undefined)
  }

  protected override requestShutdown(): void {
    // Sending fails only if the child has exited.
    if (process.platform === 'win32') this.child.send(shutdownRequest, () => undefined)
    else super.requestShutdown()
  }

  #startFailure(): CliFailure {
    const reason = this.#failure?.message ?? this.#lastLine ?? 'no output'
    return new CliFailure(`${this.label} did not start: ${reason}`, {
      advice: this.#failure?.advice,
      exitCode: this.#failure?.exitCode ?? exitCodes.failed,
    })
  }
}
