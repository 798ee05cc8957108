import { appendFileSync } from 'node:fs'
import { Subprocess, type SubprocessOptions } from '@jwp/cli/dist/shared/cluster/subprocess.js'
import { eventually } from '@jwp/transport'

/** A process on one of the deployment's hosts. */
export class Program extends Subprocess {
  readonly name: string

  constructor(name: string, command: readonly string[], options: SubprocessOptions = {}) {
    super(command, { stdio: 'pipe', keptCharacters: 4_000_000, ...options })
    this.name = name
    // Faults kill programs while a test writes to them.
    this.child.stdin?.on('error', () => undefined)
  }

  /** Also appends the program's output to a file. */
  logTo(file: string): this {
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on('data', (chunk: Buffer) => appendFileSync(file, chunk))
    return this
  }

  /** Sends a line to standard input. */
  write(line: string): void {
    this.child.stdin!.write(`${line}\n`)
  }

  /** The rest of each complete line of output that starts with this word. */
  lines(word: string): string[] {
    const lines = this.printed.split('\n').slice(0, -1)
    return lines.filter((line) => line.startsWith(`${word} `)).map((line) => line.slice(word.length + 1))
  }

  /** @throws Error with the program's output, if it exits or the wait times out first */
  async until(what: string, holds: () => boolean | Promise<boolean>, limitMs?: number): Promise<void> {
    const describe = (): string => `${this.name}: ${what}\n${this.printed.slice(-2_000)}`
    const look = async (): Promise<boolean> => {
      const wasGone = this.isGone
      if (await holds()) return true
      if (wasGone) throw new Error(`exited too early: ${describe()}`)
      return false
    }
    await eventually(describe, look, limitMs, 25)
  }

  untilPrinted(text: string, limitMs?: number): Promise<void> {
    return this.until(`prints "${text}"`, () => this.printed.includes(text), limitMs)
  }

  /** Closes standard input, and resolves with the output once the program has exited with 0. */
  async output(): Promise<string> {
    this.child.stdin!.end()
    const code = await this.ended
    if (code !== 0) throw new Error(`${this.name} exited with ${code}: ${this.printed.slice(-2_000)}`)
    return this.printed
  }

  async crash(): Promise<void> {
    this.kill()
    await this.ended
  }
}
