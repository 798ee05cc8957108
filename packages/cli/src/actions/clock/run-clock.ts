/** `jwp clock`: runs a clock until the process is told to stop. */
import { CannotStartClock, startClock, type ClockProcessOptions, type RunningClock } from '@jwp/clock-server'
import { withOrigins, type Configuration } from '../../shared/config/configuration.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import type { ExitCode } from '../../shared/failure/exit-codes.js'
import { settingsOf } from '../../shared/flags/flags-from.js'
import { logOptions } from '../../shared/options/server-command-options.js'
import { logRenewal, openLogFile, tlsRenewal } from '../../shared/reload/files-of-a-process.js'
import { LiveConfiguration } from '../../shared/reload/live-configuration.js'
import { runUntilEnded } from '../../shared/run/run-until-ended.js'
import { tlsAdvice } from '../../shared/secrets/tls-files.js'
import { clockSettingsOf, etcdCredentialsCheck } from './clock-settings.js'

/** @throws CliFailure when the clock cannot start, or had to stop. */
export async function runClock(configuration: Configuration): Promise<void> {
  const { flags } = configuration
  const live = new LiveConfiguration(configuration, clockSettingsOf)
  try {
    const { json, logFile } = settingsOf(logOptions, flags)
    const log = { json, stream: openLogFile(logFile) }
    const options = { ...clockSettingsOf(flags), log }
    const { exitCode, info } = await runUntilEnded(
      () => start(options),
      (clock) => clock.stop(),
      (clock) =>
        live.started(clock, [
          ...logRenewal(log.stream),
          ...tlsRenewal(flags, options.tls, (tls) => clock.renewTls(tls)),
          ...etcdCredentialsCheck(flags, options.peers),
        ]),
    )
    if (exitCode !== 0) throw new CliFailure(info, { exitCode: exitCode as ExitCode })
  } catch (error) {
    throw withOrigins(error, configuration)
  }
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
        throw CliFailure.cannotListen(error.message, 'use another port or address (-lp, --bind, -lh)')
      case 'bad-option':
        throw CliFailure.usage(error.message, 'jwp clock --help')
      case 'tls':
        throw CliFailure.usage(error.message, tlsAdvice)
      case 'file':
        throw CliFailure.failed(error.message)
    }
  }
}
