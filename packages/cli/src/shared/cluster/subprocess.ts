/** Wraps a child process, capturing its output and exit code. Used by the CLI, the tests and the benchmarks. */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'

/** Windows has no SIGSTOP or SIGCONT. */
export const canPause: boolean = process.platform !== 'win32'

export interface SubprocessOptions extends SpawnOptions {
  /** How many trailing characters of output to keep. */
  readonly keptCharacters?: number
}

export class Subprocess {
  readonly child: ChildProcess
  /** Resolves with the exit code when the process is gone, or could not be started. */
  readonly ended: Promise<number | null>
  /** The most recent output, from both stdout and stderr. */
  printed = ''
  isGone = false

  constructor(command: readonly string[], { keptCharacters = 4_000, ...options }: SubprocessOptions = {}) {
    this.child = spawn(command[0]!, command.slice(1), { stdio: ['ignore', 'pipe', 'pipe'], ...options })
    const keep = (chunk: Buffer | Error): void => {
      this.printed = (this.printed + chunk.toString()).slice(-keptCharacters)
    }
    for (const stream of [this.child.stdout, this.child.stderr]) stream?.on('data', keep)
    // A failure to start is followed by `close`.
    this.child.on('error', keep)
    this.ended = new Promise((resolve) => {
      this.child.once('close', (code) => {
        this.isGone = true
        resolve(code)
      })
    })
  }

  get pid(): number | undefined {
    return this.child.pid
  }

  /** Requests a graceful shutdown, and kills the process after `limitMs`. Resolves when it has exited. */
  async leave(limitMs: number): Promise<void> {
    this.requestShutdown()
    // Resume the process in case it is paused, or it could not handle the request.
    this.resume()
    const killTimer = setTimeout(() => this.kill(), limitMs)
    await this.ended
    clearTimeout(killTimer)
  }

  /** Sends SIGKILL, to simulate a crash. */
  kill(): void {
    this.#signal('SIGKILL')
  }

  /** Freezes the process, with its sockets open, until `resume`. */
  pause(): void {
    if (!canPause) throw new Error('a process cannot be paused on Windows')
    this.#signal('SIGSTOP')
  }

  resume(): void {
    if (canPause) this.#signal('SIGCONT')
  }

  protected requestShutdown(): void {
    this.#signal('SIGTERM')
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.pid !== undefined) this.child.kill(signal)
  }
}
