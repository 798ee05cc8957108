/** Resolves a server given on the command line by name, by host, by host and port, or by local port. */
import { defaultHost } from '@jwp/protocol/options'
import { CliFailure } from '../failure/cli-failure.js'
import { parseEndpoint } from '../options/parse-endpoint.js'
import { localServers, operatorTarget, type OperatorTarget, type TargetOptions } from './ask-as-operator.js'
import { ClusterServers, type ServerList } from './cluster-servers.js'

/** `host` and `port` are those of any server, or of a load balancer. */
export interface NamedServer extends TargetOptions {
  /** Undefined for the server at `host` and `port`. */
  readonly server: string | undefined
}

const advice = 'give its address as <host:port>'

/** @throws CliFailure when there is no such server, or no way to reach it */
export async function findServer(named: NamedServer): Promise<OperatorTarget> {
  const { server, host, port, token, tls } = named
  if (server !== undefined && host === defaultHost && port === undefined) {
    const local = localAddress(server)
    const address = local ?? endpointIn(server)
    // A local server can relay to one that this command could not ask itself.
    const needsRelay = local === undefined && (tls === undefined || token === undefined)
    if (address !== undefined && (!needsRelay || address.host === defaultHost || localServers().length === 0))
      return operatorTarget({ ...address, token, tls }, advice)
    if (address !== undefined)
      return inList(server, named).catch(() => operatorTarget({ ...address, token, tls }, advice))
  }
  return inList(server, named)
}

async function inList(server: string | undefined, asked: TargetOptions): Promise<OperatorTarget> {
  const list = await new ClusterServers(asked, advice).list()
  const names = list.servers.map(({ status }) => status.name).sort()
  if (server === undefined && list.isProxied && names.length > 1)
    throw CliFailure.usage(
      `${asked.host}:${asked.port} is a proxy, which may lead to any server`,
      `name one of them as the argument: ${names.join(', ')}`,
    )
  const found = matchIn(list, server ?? list.self!)
  if (found !== undefined) return found
  throw CliFailure.unreachable(
    `no reachable server is named ${JSON.stringify(server)}`,
    `one of ${names.join(', ')}; jwp tree also lists those that do not answer`,
  )
}

function matchIn({ servers, silent }: ServerList, server: string): OperatorTarget | undefined {
  const endpoint = endpointIn(server)
  const onHost = servers.filter(({ status }) => status.hostname === server)
  const isAlone = onHost.length === 1 && !silent.some(({ endpoint }) => endpoint.hostname === server)
  return (
    servers.find(({ status }) => status.name === server) ??
    servers.find(({ status }) => status.hostname === endpoint?.host && status.port === endpoint.port) ??
    (isAlone ? onHost[0] : undefined)
  )?.target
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
