/**
 * A child process that reads an LMDB file before the server trusts it. One wrong byte or a missing page can crash the
 * reader or send it into an endless loop. The child prints its verdict as a line of JSON.
 */
import { spawn } from 'node:child_process'
import { writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

export interface Verdict {
  /** Why the file cannot be used. */
  readonly flaw?: string
  /** Why the check could not be completed. This does not mean that the file is corrupt. */
  readonly failure?: string
}

/** The least time that a check may go without progress. It grows with the file's size, far beyond what slow disks need. */
const minLimitMs = 120_000
const limitMsPerMebibyte = 1_000

const progressLine = 'progress'

/** Signals that end a process which follows a bad pointer. Any other signal was sent from outside. */
const crashes = new Set<string | null>(['SIGSEGV', 'SIGBUS', 'SIGABRT', 'SIGILL', 'SIGFPE', 'SIGTRAP'])
/**
 * The exit codes with which Windows reports a crash: access violation, in-page error, illegal instruction, division by
 * zero, stack overflow, heap corruption and abort.
 */
const windowsCrashes = new Set<number | null>([
  0xc0000005, 0xc0000006, 0xc000001d, 0xc0000094, 0xc00000fd, 0xc0000374, 0xc0000409,
])

export interface CheckProcess {
  readonly verdict: Promise<Verdict>
  readonly kill: () => void
}

/**
 * @param specifier the module to run
 * @param bytes the file's size, which determines the time limit
 */
export function startCheck(specifier: string, argv: readonly string[], bytes: number): CheckProcess {
  const script = fileURLToPath(import.meta.resolve(specifier))
  const child = spawn(process.execPath, [script, ...argv], {
    stdio: ['pipe', 'pipe', 'ignore'],
    windowsHide: true,
  })
  const kill = (): void => void child.kill('SIGKILL')
  process.once('exit', kill)
  let reported: Verdict | undefined
  const limit = setTimeout(
    () => {
      reported ??= { flaw: 'reading it timed out' }
      kill()
    },
    minLimitMs + (bytes / 1_048_576) * limitMsPerMebibyte,
  )
  createInterface(child.stdout).on('line', (line) => {
    if (line.startsWith('{')) reported = JSON.parse(line) as Verdict
    if (line === progressLine) limit.refresh()
  })
  const verdict = new Promise<Verdict>((resolve) => {
    child.once('error', ({ message }) => resolve({ failure: `could not start: ${message}` }))
    child.once('close', (code, signal) => {
      if (reported !== undefined) resolve(reported)
      else if (crashes.has(signal)) resolve({ flaw: `reading it crashes with ${signal}` })
      else if (windowsCrashes.has(code)) resolve({ flaw: `reading it crashes with 0x${code!.toString(16)}` })
      else resolve({ failure: `exited with ${signal ?? code}` })
    })
  }).finally(() => {
    clearTimeout(limit)
    process.off('exit', kill)
  })
  return { verdict, kill }
}

/** Called in the child. It restarts the time limit, so that a busy machine is not mistaken for an endless loop. */
export function reportProgress(): void {
  writeSync(1, `${progressLine}\n`)
}

/**
 * Prints the verdict and ends the child. Avoids `process.exit`, which deadlocks in Node 24 if a compiler thread is
 * waiting for a garbage collection.
 */
export function endCheck(verdict?: Verdict): void {
  try {
    if (verdict !== undefined) writeSync(1, `${JSON.stringify(verdict)}\n`)
  } finally {
    process.kill(process.pid, 'SIGKILL')
  }
}
