/**
 * Starts a process that outlives this one. It gets its own session, so that closing our terminal or exiting does not
 * stop it, and writes its output to a file, since a pipe would break when we exit.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { runtimeFolder } from '../runtime-folder/runtime-folder.js'
import { signalGroup } from '../common/signal-group.js'

export interface ProcessSpec {
  readonly file: string
  readonly args: readonly string[]
  /** Whether `file` is a shell command line. */
  readonly shell: boolean
  readonly environment: Readonly<Record<string, string | undefined>>
  /** The new server's port, used in the name of its output file. */
  readonly port: number
}

export interface StartedProcess {
  /** Resolves with why the process failed, or with undefined for exit code 0. Never rejects. */
  readonly ended: Promise<string | undefined>
  /** The last line of the process's output. */
  lastOutputLine(): string
  /** Sends SIGTERM to the process group, unless the process has already exited. */
  end(): void
}

/** The reported output line is truncated to this many characters. */
const maxLineLength = 500

export function startProcess({ file, args, shell, environment, port }: ProcessSpec): StartedProcess {
  const { path, output } = openOutput(port)
  let child: ChildProcess
  try {
    child = spawn(file, args, {
      shell,
      detached: true,
      stdio: ['ignore', output, output],
      env: { ...process.env, ...environment },
    })
  } finally {
    closeSync(output)
  }
  child.unref()
  let isGone = false
  const ended = new Promise<string | undefined>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => {
      isGone = true
      resolve(`it could not be started (${error.code ?? 'unknown error'})`)
    })
    child.once('exit', (code, signal) => {
      isGone = true
      if (code === 0) resolve(undefined)
      else resolve(signal === null ? `it exited with code ${code}` : `it was killed by ${signal}`)
    })
  })
  return {
    ended,
    lastOutputLine: () => lastLineOf(path),
    end() {
      if (isGone || child.pid === undefined) return
      signalGroup(child.pid, 'SIGTERM')
    },
  }
}

/** Opens the output file. Without a writable folder the output is discarded, and the server still starts. */
function openOutput(port: number): { path: string; output: number } {
  try {
    const path = join(runtimeFolder(), `started-${port}.log`)
    return { path, output: openSync(path, 'w', 0o600) }
  } catch {
    return { path: devNull, output: openSync(devNull, 'w') }
  }
}

function lastLineOf(path: string): string {
  try {
    return readFileSync(path, 'utf8').trimEnd().split('\n').at(-1)!.slice(0, maxLineLength)
  } catch {
    return ''
  }
}
