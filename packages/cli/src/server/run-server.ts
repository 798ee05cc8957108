/** `jwp server`: one server for as long as this process lives. */
import { checkPort, startServer, type RunningServer, type ServerProcessOptions } from '@jwp/server'
import { isLoopbackHost } from '@jwp/protocol'
import type { FromFiles } from '../reload/renewals.js'
import { paceGarbage } from '../run/garbage-pace.js'
import { runUntilEnded } from '../run/run-until-ended.js'
import { awaitLocalSecret } from './await-local-secret.js'
import { explainStart, explainStop } from './explain-start.js'

/** @throws CliFailure when the server cannot start. Later ends set the exit code of the process. */
export async function runServer(
  options: ServerProcessOptions,
  filesOf: (server: RunningServer) => readonly FromFiles[],
): Promise<void> {
  const reason = await runUntilEnded(
    () => start(options),
    (server) => server.leave(),
    filesOf,
  )
  if (reason.exitCode !== 0) throw explainStop(reason, options)
}

async function start(options: ServerProcessOptions): Promise<RunningServer> {
  const { remote } = options
  try {
    // Waiting for the other server takes a while, and would be in vain.
    if (remote) await checkPort(options)
    if (remote && remote.secret === undefined && isLoopbackHost(remote.host)) await awaitLocalSecret(remote)
    // Reading a data folder already makes much garbage.
    if (options.data !== undefined) paceGarbage('disk')
    const server = await startServer(options)
    if (options.data === undefined) paceGarbage('memory')
    return server
  } catch (error) {
    throw explainStart(error, options)
  }
}
