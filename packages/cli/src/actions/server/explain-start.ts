/** Why a server did not start, or had to stop, with what to do about it. */
import { isLoopbackHost } from '@jwp/protocol'
import { CannotStart, type ServerProcessOptions, type StopReason } from '@jwp/server'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes, type ExitCode } from '../../shared/failure/exit-codes.js'
import { tlsAdvice } from '../../shared/secrets/tls-files.js'

type JoinSettings = Pick<ServerProcessOptions, 'listenPort' | 'bindHost' | 'remote'>

/** Converts a CannotStart error into a CliFailure. Other errors are returned unchanged. */
export function explainStart(error: unknown, { listenPort: port, bindHost, remote }: JoinSettings): unknown {
  if (!(error instanceof CannotStart)) return error
  const nearby = remote !== undefined && isLoopbackHost(remote.host)
  switch (error.code) {
    case 'port-in-use':
      return new CliFailure(`port ${port} is in use`, {
        advice: `use another port (-lp ${port < 65_535 ? port + 1 : port - 1}), or check with "jwp tree" whether this server is already running`,
        exitCode: exitCodes.cannotListen,
      })
    case 'cannot-listen':
      return new CliFailure(error.message, {
        advice:
          bindHost === undefined
            ? 'use a port above 1023 (-lp)'
            : 'use another address or port (--bind, -lp)',
        exitCode: exitCodes.cannotListen,
      })
    case 'secret-missing':
      return nearby
        ? new CliFailure(`no local server of this user is listening on port ${remote.port}`, {
            advice: `start jwp server -lp ${remote.port} first, or pass -s <secret> if another user started it`,
            exitCode: exitCodes.unreachable,
          })
        : new CliFailure('joining a remote server requires its secret', {
            advice: `-s <secret> or JWP_PARENT_SECRET=<secret>, using the -ms of ${remote?.host}:${remote?.port}`,
            exitCode: exitCodes.usage,
          })
    case 'data':
      return new CliFailure(error.message, { exitCode: exitCodes.failed })
    case 'tls':
      return new CliFailure(error.message, {
        advice: tlsAdvice,
        exitCode: exitCodes.usage,
      })
    case 'bad-option':
      return new CliFailure(error.message, { advice: 'jwp server --help', exitCode: exitCodes.usage })
  }
}

/** Explains why a server stopped by itself, for example because the cluster refused it. */
export function explainStop({ exitCode, info, code }: StopReason, { remote }: JoinSettings): CliFailure {
  const address = remote ? `${remote.host}:${remote.port}` : 'the cluster'
  const sameVersion = `run the same JWP version here and at ${address}`
  const hints = {
    version: sameVersion,
    outdated: sameVersion,
    restored: undefined,
    mode: `use the same --strict or --no-strict, and the same --clock, here and at ${address}`,
    tls: `pass --tls-cert, --tls-key and --tls-ca, with a certificate from the CA that ${address} trusts`,
    secret: `-s <secret>, using the -ms of ${address}`,
    'name-taken': 'use another --name (or -lp), or wait until the old server has timed out',
  }
  const advice = code && hints[code]
  return new CliFailure(info, { ...(advice && { advice }), exitCode: exitCode as ExitCode })
}
