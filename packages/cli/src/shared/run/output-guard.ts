/**
 * Handles write errors on stdout. A closed pipe is not a failure. Any other error, such as a full disk, is reported and
 * sets the exit code.
 */
import { CliFailure } from '../failure/cli-failure.js'
import { printFailure } from './print-failure.js'

let hasFailed = false

/** Replaces the error listeners that libraries put on stdout, which throw. Call it before a command adds its own. */
export function guardOutput(): void {
  process.stdout.removeAllListeners('error')
  process.stdout.on('error', onError)
  // A failure of stderr cannot be reported anywhere.
  process.stderr.on('error', () => undefined)
}

function onError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE' || hasFailed) return
  hasFailed = true
  const failure = CliFailure.failed(`cannot write to standard output: ${describeError(error)}`)
  printFailure(failure)
  // Override whichever exit code the command sets later.
  process.once('exit', () => (process.exitCode = failure.exitCode))
  // Long-running commands have their own listener and shut down gracefully. All others exit here.
  if (process.stdout.listenerCount('error') === 1) process.exit(failure.exitCode)
}

const describeError = ({ code, message }: NodeJS.ErrnoException): string =>
  code === 'ENOSPC' ? 'the disk is full' : code === 'EDQUOT' ? 'disk quota exceeded' : message
