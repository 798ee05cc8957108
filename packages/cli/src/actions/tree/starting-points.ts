/** Servers to ask first: the one that the user named, or those that the runtime folder knows. */
import { isLoopbackHost } from '@jwp/protocol'
import {
  describeFault,
  findSecret,
  listLocalServers,
  type LocalServer,
  type StatusTarget,
} from '@jwp/server/internal'
import { findLocalServer } from '../../shared/access/ask-as-operator.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { parseEndpoint } from '../../shared/options/parse-endpoint.js'

/** @throws CliFailure if no server or no secret is found */
export function startingPoints(asked: {
  address: string | undefined
  secret: string | undefined
}): StatusTarget[] {
  return asked.address === undefined ? everyLocalServer() : [namedServer(asked.address, asked.secret)]
}

function namedServer(address: string, secret: string | undefined): StatusTarget {
  const { hostname, port } = endpointIn(address)
  const local = findLocalServer(hostname, port)
  if (local?.bindHost !== undefined) return { host: local.bindHost, port, secret: secret ?? local.secret }
  const known = secret ?? (isLoopbackHost(hostname) ? findSecret(port, hostname) : undefined)
  if (known === undefined) {
    throw new CliFailure(
      isLoopbackHost(hostname)
        ? `no server of this user is running at ${hostname}:${port}`
        : 'a remote server requires its secret or the operator token',
      {
        advice: `${isLoopbackHost(hostname) ? 'wait until it has started; for the server of another user, ' : ''}add -s <secret>, using that server's -ms, or --operator-token-file`,
        exitCode: isLoopbackHost(hostname) ? exitCodes.unreachable : exitCodes.refused,
      },
    )
  }
  return { host: hostname, port, secret: known }
}

/** @throws CliFailure */
export function endpointIn(address: string): { hostname: string; port: number } {
  try {
    return parseEndpoint(address)
  } catch (error) {
    throw CliFailure.usage((error as Error).message, 'jwp tree --help')
  }
}

/** The runtime folder's servers, addressed by their local bind address rather than the advertised one. */
function everyLocalServer(): StatusTarget[] {
  const servers = localServers().map(({ bindHost = 'localhost', port, secret }) => ({
    host: bindHost,
    port,
    secret,
  }))
  if (servers.length > 0) return servers
  throw CliFailure.unreachable(
    'no local server found for this user',
    'jwp up, or jwp tree <host:port> -s <secret> for a remote cluster',
  )
}

function localServers(): LocalServer[] {
  try {
    return listLocalServers()
  } catch (error) {
    throw CliFailure.unreachable(
      `the runtime folder cannot be read: ${describeFault(error)}`,
      'jwp tree <host:port> -s <secret>, or set JWP_RUNTIME_DIR to a directory you own',
    )
  }
}
