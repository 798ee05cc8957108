/** A user-facing error with a message, advice on what to try, and an exit code. */
import { exitCodes, type ExitCode } from './exit-codes.js'

const withExitCode =
  (exitCode: ExitCode) =>
  (message: string, advice?: string, cause?: unknown): CliFailure =>
    new CliFailure(message, { advice, exitCode, cause })

export class CliFailure extends Error {
  static readonly failed = withExitCode(exitCodes.failed)
  static readonly usage = withExitCode(exitCodes.usage)
  static readonly cannotListen = withExitCode(exitCodes.cannotListen)
  static readonly refused = withExitCode(exitCodes.refused)
  static readonly unreachable = withExitCode(exitCodes.unreachable)

  /** A one-line suggestion for the user, if there is one. */
  readonly advice: string | undefined
  readonly exitCode: ExitCode

  constructor(
    message: string,
    options: { advice?: string | undefined; exitCode: ExitCode; cause?: unknown },
  ) {
    super(message, { cause: options.cause })
    this.name = 'CliFailure'
    this.advice = options.advice
    this.exitCode = options.exitCode
  }
}
