/** A group of `jwp` processes with a private runtime folder, all of which `close` kills. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { waitUntil } from '@jwp/transport'
import { runJwp, startJwp, type Ended, type Running } from './run-jwp.js'

/** Timeout for expected output, sized for an idle machine. */
const defaultLimitMs = 30_000
const lookEveryMs = 20

export class JwpSession {
  readonly folder = mkdtempSync(join(tmpdir(), 'jwp-test-'))
  #running: Running[] = []

  /** The environment variables that the session's commands get. */
  get environment(): Readonly<Record<string, string>> {
    // Use a long heartbeat timeout and a low free-space threshold, so that a busy machine or a nearly full disk does
    // not affect the tests.
    return { JWP_RUNTIME_DIR: this.folder, JWP_SILENCE_LIMIT: '15s', JWP_HISTORY_MIN_FREE: '16MiB' }
  }

  /** Runs a command to completion. `line` is what a user would type after `jwp`. */
  run(line: string, environment: Record<string, string> = {}, input = ''): Promise<Ended> {
    return runJwp(line.split(' '), { environment: { ...this.environment, ...environment }, input })
  }

  /** Starts a long-running command. */
  start(line: string, environment: Record<string, string> = {}): Running {
    const running = startJwp(line.split(' '), {
      environment: { ...this.environment, ...environment },
    })
    this.#running.push(running)
    return running
  }

  /** Starts a long-running command, and resolves when its output matches `text`. */
  async startUntil(line: string, text: RegExp, environment: Record<string, string> = {}): Promise<Running> {
    const running = this.start(line, environment)
    await this.until(running, text, line)
    return running
  }

  /** Resolves when the command's output matches `text`. */
  async until(running: Running, text: RegExp, line = ''): Promise<void> {
    let ended: Ended | undefined
    void running.ended.then((how) => (ended = how))
    const isOver = (): boolean => text.test(running.printed()) || ended !== undefined
    await waitUntil(isOver, { everyMs: lookEveryMs, limitMs: defaultLimitMs })
    if (text.test(running.printed())) return
    if (ended) throw new Error(`jwp ${line} ended with ${ended.exitCode}: ${running.printed()}`)
    throw new Error(`jwp ${line} says only: ${running.printed()}`)
  }

  /** Runs a command again and again until it prints the text. */
  async runUntil(line: string, text: RegExp): Promise<void> {
    let output = ''
    const printsText = async (): Promise<boolean> => {
      const { stdout, stderr } = await this.run(line)
      output = stdout + stderr
      return text.test(output)
    }
    if ((await waitUntil(printsText, { everyMs: lookEveryMs, limitMs: defaultLimitMs })) === undefined)
      throw new Error(`jwp ${line} says: ${output}`)
  }

  async close(): Promise<void> {
    for (const { child } of this.#running) child.kill('SIGKILL')
    await Promise.all(this.#running.map(({ ended }) => ended))
    rmSync(this.folder, { recursive: true, force: true })
  }
}
