/** `jwp server`: runs a server until the process is told to stop. */
import { startServer, type RunningServer, type ServerProcessOptions } from '@jwp/server'
import { checkPort } from '@jwp/server/internal'
import { isLoopbackHost } from '@jwp/protocol'
import { withOrigins, type Configuration } from '../../shared/config/configuration.js'
import {
  inheritedFileEnvironment,
  matchingVariables,
  ownVariables,
  sharedVariables,
} from '../../shared/config/inheritance.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { settingsOf } from '../../shared/flags/flags-from.js'
import { logOptions } from '../../shared/options/server-command-options.js'
import { logRenewal, openLogFile } from '../../shared/reload/files-of-a-process.js'
import { filesOfServer } from '../../shared/reload/files-of-a-server.js'
import { LiveConfiguration } from '../../shared/reload/live-configuration.js'
import { tuneGarbageCollection } from '../../shared/run/gc-tuning.js'
import { runUntilEnded } from '../../shared/run/run-until-ended.js'
import { printWarning } from '../../shared/terminal/print.js'
import { autoscaleProgram } from './autoscale-program.js'
import { awaitLocalSecret } from './await-local-secret.js'
import { clientLibrary, site } from './built-files.js'
import { explainStart, explainStop } from './explain-start.js'
import { checkServerSettings, serverSettingsOf } from './server-settings.js'

/**
 * @param argv the arguments after `jwp server`, to forward to autoscaled servers
 * @throws CliFailure if the server cannot start, or had to stop
 */
export async function runServer(configuration: Configuration, argv: readonly string[]): Promise<void> {
  const { flags, warnings } = configuration
  if (flags['lp'] === undefined) {
    // Print the warnings first, because the port may be missing due to a misspelt environment variable.
    warnings.forEach(printWarning)
    throw CliFailure.usage('Missing required flag -lp', 'jwp server --help')
  }
  // No process that this server starts may inherit its data folder, its ports or its configuration file.
  for (const name of ownVariables) delete process.env[name]
  const live = new LiveConfiguration(configuration, (next) => checkServerSettings(serverSettingsOf(next)))
  const program = autoscaleProgram(argv, flags['data'] as string | undefined, () => ({
    ...sharedVariables(live.given),
    ...inheritedFileEnvironment(live.given, configuration.path),
  }))
  try {
    const { json, logFile } = settingsOf(logOptions, flags)
    const log = { json, stream: openLogFile(logFile) }
    const settings = serverSettingsOf(flags, program, () => matchingVariables(live.given))
    const options = { ...settings, clientLibrary: clientLibrary(), site: site(), log }
    const reason = await runUntilEnded(
      () => start(options),
      (server) => server.leave(),
      (server) =>
        live.started(server, [...logRenewal(log.stream), ...filesOfServer(configuration, options, server)]),
    )
    if (reason.exitCode !== 0) throw explainStop(reason, options)
  } catch (error) {
    throw withOrigins(error, configuration)
  }
}

async function start(options: ServerProcessOptions): Promise<RunningServer> {
  const { remote } = options
  try {
    // Fail fast on an unusable port, before waiting for the parent.
    if (remote) await checkPort(options)
    if (remote && remote.secret === undefined && isLoopbackHost(remote.host)) await awaitLocalSecret(remote)
    // Tune the collector before start-up, because loading a data folder creates much garbage.
    if (options.data !== undefined) tuneGarbageCollection('disk')
    const server = await startServer(options)
    if (options.data === undefined) tuneGarbageCollection('memory')
    return server
  } catch (error) {
    throw explainStart(error, options)
  }
}
