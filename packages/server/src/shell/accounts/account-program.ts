/**
 * Authenticates through the operator's command (`--auth-command`), with one line per request and per response. The
 * program may exit after one response, or keep running and be reused. Each process handles one request at a time, so
 * lines need no ids, and a hung process delays no other login.
 */
import { spawn, type ChildProcessByStdio } from 'node:child_process'
import type { Readable, Writable } from 'node:stream'
import { LineSplitter } from '@jwp/lines'
import { signalGroup } from '../common/signal-group.js'
import { maxResponseBytes, type AccountSource } from './account-source.js'

type Check = Parameters<AccountSource['ask']>[2]

export class AccountProgram implements AccountSource {
  readonly #running = new Set<ProgramProcess>()
  /** Processes that have responded and are waiting for another request. */
  readonly #idle: ProgramProcess[] = []
  #hasEnded = false

  /** @param command a shell command line */
  constructor(private readonly command: string) {}

  async ask(request: string, withinMs: number, check?: Check): Promise<string> {
    const untilMs = performance.now() + withinMs
    for (let known = this.#idle.pop(); known !== undefined; known = this.#idle.pop()) {
      // An idle process may exit just as it gets the request; then try the next.
      const answer = await this.#askOne(known, request, untilMs, check)
      if (answer !== undefined) return answer
    }
    // Nothing would end a process that started now, and it would keep this one alive.
    if (this.#hasEnded) throw new Error('the server is stopping')
    const started = new ProgramProcess(this.command, () => {
      this.#running.delete(started)
      const at = this.#idle.indexOf(started)
      if (at !== -1) this.#idle.splice(at, 1)
    })
    this.#running.add(started)
    const answer = await this.#askOne(started, request, untilMs, check)
    if (answer === undefined) throw new Error(`it exited without a response (${started.exitReason})`)
    return answer
  }

  end(): void {
    this.#hasEnded = true
    for (const each of this.#running) each.end()
  }

  async #askOne(
    program: ProgramProcess,
    request: string,
    untilMs: number,
    check: Check,
  ): Promise<string | undefined> {
    const answer = await program.ask(request, untilMs - performance.now())
    if (answer === undefined) return undefined
    try {
      check?.(answer)
    } catch (error) {
      // Kill a process that printed an invalid line. Its real response may still follow, and would be mistaken for the
      // response to the next login.
      program.kill()
      throw error
    }
    if (!program.isGone) this.#idle.push(program)
    return answer
  }
}

class ProgramProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #lines = new LineSplitter(maxResponseBytes)
  #settle: ((answer: string | Error | undefined) => void) | undefined
  isGone = false
  /** How the process ended, for error messages. */
  exitReason = 'it has just begun'

  constructor(command: string, onGone: () => void) {
    // Use a separate process group, so that the shell's children are killed with it. Its stderr goes to the operator.
    this.#child = spawn(command, {
      shell: true,
      // On Windows, the programs of a detached shell would write to a new console instead of the pipe.
      detached: process.platform !== 'win32',
      windowsHide: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const gone = (exitReason: string): void => {
      if (this.isGone) return
      this.isGone = true
      this.exitReason = exitReason
      onGone()
      this.#settle?.(undefined)
    }
    this.#child.once('error', (error) => {
      gone(error.message)
    })
    // Wait for `close`, not `exit`, at which the last line may still be unread.
    this.#child.once('close', (code, signal) => {
      gone(signal === null ? `exit code ${code}` : signal)
    })
    // A write fails if the process has exited, which the `close` handler reports.
    this.#child.stdin.on('error', () => undefined)
    this.#child.stdout.on('data', (chunk: Buffer) => {
      const [line, ...more] = this.#lines.push(chunk)
      if (this.#lines.flaw !== undefined) this.#fail(this.#lines.flaw)
      else if (more.length > 0 || (line !== undefined && this.#settle === undefined))
        // An extra line would be mistaken for the response to the next request.
        this.#fail('it wrote more than one line for a request')
      else if (line !== undefined) this.#settle?.(line.toString())
    })
  }

  /**
   * Resolves to undefined if the process has exited. On a timeout or malformed output, kills the process and rejects.
   */
  ask(request: string, withinMs: number): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      if (this.isGone) return resolve(undefined)
      const timer = setTimeout(() => {
        this.#fail(`it timed out after ${Math.round(withinMs)} ms and was killed`)
      }, withinMs)
      this.#settle = (answer) => {
        clearTimeout(timer)
        this.#settle = undefined
        if (answer instanceof Error) reject(answer)
        else resolve(answer)
      }
      this.#child.stdin.write(`${request}\n`)
    })
  }

  end(): void {
    this.#child.stdin.end()
    this.#signal('SIGTERM')
  }

  /** Kills the process and discards its unread output. */
  kill(): void {
    this.#signal('SIGKILL')
    this.#child.stdout.destroy()
  }

  #fail(info: string): void {
    this.kill()
    this.#settle?.(new Error(info))
  }

  #signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    const { pid } = this.#child
    // Signal the whole group: the shell may have exited while its children keep running.
    if (pid === undefined || this.isGone) return
    signalGroup(pid, signal)
  }
}
