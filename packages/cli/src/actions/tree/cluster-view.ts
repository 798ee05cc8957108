/** The status of all servers, for `jwp tree` and `jwp doctor`: from any one with the operator token, or from each. */
import { asServer } from '@jwp/lines'
import { StatusLines, walkNetwork, type NetworkView, type StatusTarget } from '@jwp/server/internal'
import type { TargetOptions } from '../../shared/access/ask-as-operator.js'
import { ClusterServers, type ServerList } from '../../shared/access/cluster-servers.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { isClusterIdentity } from '../../shared/secrets/operator-tls.js'
import { failureOf } from './failure-of.js'
import { endpointIn, startingPoints } from './starting-points.js'

export interface ViewSettings extends Pick<TargetOptions, 'token' | 'tls'> {
  /** `host:port`, a local port, or undefined for the servers in the runtime folder. */
  readonly address: string | undefined
  readonly secret: string | undefined
}

export interface ClusterView {
  readonly first: NetworkView
  /** Asks again. Servers that do not answer are silent. */
  readonly next: () => Promise<NetworkView>
  readonly close: () => void
}

/** @throws CliFailure when no server answers */
export async function openClusterView(settings: ViewSettings): Promise<ClusterView> {
  const { address, secret, token, tls } = settings
  if (address === undefined || token === undefined) return fromEach(settings)
  const { hostname: host, port } = endpointIn(address)
  try {
    return await throughOne({ host, port, token, tls })
  } catch (failure) {
    // The token may come from a variable that is meant for other commands.
    if (secret !== undefined) return fromEach(settings)
    return fromEach(settings).catch(() => Promise.reject(failure as Error))
  }
}

async function throughOne(asked: TargetOptions): Promise<ClusterView> {
  const cluster = new ClusterServers(asked, '')
  const viewOf = ({ servers, silent }: ServerList): NetworkView => ({
    servers: servers.map(({ status }) => status),
    silent,
  })
  return {
    first: viewOf(await cluster.list()),
    next: () => cluster.poll().then(viewOf),
    close: () => undefined,
  }
}

/** Dials each server as another server would, with its secret. */
async function fromEach(settings: ViewSettings): Promise<ClusterView> {
  let start: readonly StatusTarget[] = startingPoints(settings)
  const { tls } = settings
  if (tls !== undefined && !isClusterIdentity(tls))
    throw CliFailure.usage(
      "a server's secret works only with a certificate of the cluster",
      'pass --operator-token-file, or --tls-cert, --tls-key and --tls-ca',
    )
  const lines = new StatusLines(tls && asServer(tls))
  const next = async (): ReturnType<typeof walkNetwork> => {
    const view = await walkNetwork(start, lines.ask)
    // Start the next walk from all servers that answered, because the original one may die.
    if (view.answered.length > 0) start = view.answered
    return view
  }
  const first = await next()
  if (first.servers.length > 0) return { first, next, close: () => lines.close() }
  lines.close()
  throw failureOf(first.failures[0])
}
