/** Resolves a server given on the command line by name, by host and port, or by local port. */
import type { TlsIdentity } from '@jwp/lines'
import { CliFailure } from '../failure/cli-failure.js'
import { parseEndpoint } from '../options/parse-endpoint.js'
import { allTargets } from './all-targets.js'
import { localServers, operatorTarget, type OperatorTarget } from './ask-as-operator.js'

export interface NamedServer {
  readonly server: string
  readonly token: string | undefined
  readonly tls: TlsIdentity | undefined
}

const advice = 'give its address as <host:port>'

/** @throws CliFailure when there is no such server, or its token is not known */
export async function findServer({ server, token, tls }: NamedServer): Promise<OperatorTarget> {
  const address = localAddress(server) ?? endpointIn(server)
  if (address !== undefined) return operatorTarget({ ...address, token, tls }, advice)
  // Look the name up in a local server's list of cluster members.
  const asked = { host: 'localhost', port: undefined, token, tls }
  const found = (await allTargets(operatorTarget(asked, advice), asked)).find(({ name }) => name === server)
  if (found === undefined)
    throw CliFailure.unreachable(
      `no reachable server is named ${JSON.stringify(server)}`,
      'jwp tree, to list server names',
    )
  if (found.place instanceof CliFailure) throw found.place
  return found.place
}

interface Address {
  readonly host: string
  readonly port: number
}

/** Finds a local server by name or advertised address, and returns the address that it is bound to. */
function localAddress(server: string): Address | undefined {
  const found = localServers().find(
    ({ name, hostname, port }) => name === server || `${hostname}:${port}` === server,
  )
  return found && { host: found.bindHost ?? 'localhost', port: found.port }
}

function endpointIn(server: string): Address | undefined {
  try {
    const { hostname, port } = parseEndpoint(server)
    return { host: hostname, port }
  } catch {
    return undefined
  }
}
