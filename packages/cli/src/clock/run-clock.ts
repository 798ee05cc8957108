/** `jwp clock`: one clock for as long as this process lives. */
import { CannotStartClock, startClock, type ClockProcessOptions, type RunningClock } from '@jwp/clock-server'
import { CliFailure } from '../failure/cli-failure.js'
import type { ExitCode } from '../failure/exit-codes.js'
import type { FromFiles } from '../reload/renewals.js'
import { runUntilEnded } from '../run/run-until-ended.js'
import { tlsAdvice } from '../secrets/tls-files.js'

/** @throws CliFailure when the clock cannot start, or had to stop. */
export async function runClock(
  options: ClockProcessOptions,
  filesOf: (clock: RunningClock) => readonly FromFiles[],
): Promise<void> {
  const { exitCode, info } = await runUntilEnded(
    () => start(options),
    (clock) => clock.stop(),
    filesOf,
  )
  if (exitCode !== 0) throw new CliFailure(info, { exitCode: exitCode as ExitCode })
}

async function start(options: ClockProcessOptions): Promise<RunningClock> {
  try {
    return await startClock(options)
  } catch (error) {
    if (!(error instanceof CannotStartClock)) throw error
    switch (error.code) {
      case 'port-in-use':
        throw CliFailure.cannotListen(
          `port ${options.listenPort} is in use`,
          "use another port (-lp), unless your cluster's clock already runs there",
        )
      case 'cannot-listen':
        throw CliFailure.cannotListen(error.message, 'use another port or address (-lp, -lh)')
      case 'bad-option':
        throw CliFailure.usage(error.message, 'jwp clock --help')
      case 'tls':
        throw CliFailure.usage(error.message, tlsAdvice)
      case 'file':
        throw CliFailure.failed(error.message)
    }
  }
}
