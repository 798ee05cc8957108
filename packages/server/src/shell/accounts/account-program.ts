/**
 * Asks a program that the operator has named. A question is a line to it, and its next line is the answer. It may
 * answer one question and end, or go on: then it is asked again. Each process has one question at a time, so that no
 * line needs a number, and one that hangs delays no other login.
 */
import { spawn, type ChildProcessByStdio } from 'node:child_process'
import type { Readable, Writable } from 'node:stream'
import { LineSplitter } from '@jwp/lines'
import { signalGroup } from '../signal-group.js'
import { longestAnswer, type AccountSource } from './account-source.js'

type Check = Parameters<AccountSource['ask']>[2]

export class AccountProgram implements AccountSource {
  readonly #running = new Set<ProgramProcess>()
  /** They have answered, and wait for another question. */
  readonly #idle: ProgramProcess[] = []

  /** @param command a line for the shell */
  constructor(private readonly command: string) {}

  async ask(question: string, withinMs: number, check?: Check): Promise<string> {
    const untilMs = performance.now() + withinMs
    for (let known = this.#idle.pop(); known !== undefined; known = this.#idle.pop()) {
      // It may end at the moment in which it is asked.
      const answer = await this.#askOne(known, question, untilMs, check)
      if (answer !== undefined) return answer
    }
    const started = new ProgramProcess(this.command, () => {
      this.#running.delete(started)
      const at = this.#idle.indexOf(started)
      if (at !== -1) this.#idle.splice(at, 1)
    })
    this.#running.add(started)
    const answer = await this.#askOne(started, question, untilMs, check)
    if (answer === undefined) throw new Error(`it exited without a response (${started.fate})`)
    return answer
  }

  end(): void {
    for (const each of this.#running) each.end()
  }

  async #askOne(
    program: ProgramProcess,
    question: string,
    untilMs: number,
    check: Check,
  ): Promise<string | undefined> {
    const answer = await program.ask(question, untilMs - performance.now())
    if (answer === undefined) return undefined
    try {
      check?.(answer)
    } catch (error) {
      // Its real answer may follow, and would be taken for that of the next user.
      program.kill()
      throw error
    }
    if (!program.isGone) this.#idle.push(program)
    return answer
  }
}

class ProgramProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #lines = new LineSplitter(longestAnswer)
  #settle: ((answer: string | Error | undefined) => void) | undefined
  isGone = false
  /** How it has ended. */
  fate = 'it has just begun'

  constructor(command: string, onGone: () => void) {
    // A group of its own, so that whatever the shell has started ends with it. What it says on stderr is for people.
    this.#child = spawn(command, {
      shell: true,
      // On Windows, the programs of a detached shell would write to a new console instead of the pipe.
      detached: process.platform !== 'win32',
      windowsHide: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const gone = (fate: string): void => {
      if (this.isGone) return
      this.isGone = true
      this.fate = fate
      onGone()
      this.#settle?.(undefined)
    }
    this.#child.once('error', (error) => {
      gone(error.message)
    })
    // Not at `exit`: its last line may still be on its way then.
    this.#child.once('close', (code, signal) => {
      gone(signal === null ? `exit code ${code}` : signal)
    })
    // It has ended: `close` tells.
    this.#child.stdin.on('error', () => undefined)
    this.#child.stdout.on('data', (chunk: Buffer) => {
      const [line, ...more] = this.#lines.push(chunk)
      if (this.#lines.flaw !== undefined) this.#fail(this.#lines.flaw)
      else if (more.length > 0 || (line !== undefined && this.#settle === undefined))
        // The next answer would be another one's.
        this.#fail('it wrote more than one line for a request')
      else if (line !== undefined) this.#settle?.(line.toString())
    })
  }

  /** Undefined: it has ended. Rejects when it hangs, or says what is no answer; then it is killed. */
  ask(question: string, withinMs: number): Promise<string | undefined> {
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
      this.#child.stdin.write(`${question}\n`)
    })
  }

  end(): void {
    this.#child.stdin.end()
    this.#signal('SIGTERM')
  }

  /** Nothing that it has said, or still says, is read any more. */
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
    // The shell may have ended while what it has started goes on.
    if (pid === undefined || this.isGone) return
    signalGroup(pid, signal)
  }
}
