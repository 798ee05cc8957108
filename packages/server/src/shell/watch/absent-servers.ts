import { serverNameOf } from '@jwp/protocol'
import type { NetworkView } from './network-view.js'

/** The servers that may have clients although the walk has not reached them, each with the reason. */
export function* absentFrom({ servers, silent }: NetworkView): Generator<readonly [string, string]> {
  for (const { lost = [] } of servers)
    for (const { name } of lost) yield [name, 'it has crashed or is partitioned']
  const addresses = servers.flatMap(({ ancestry, peers = [] }) => [
    ...ancestry.map(({ address }) => address),
    ...peers,
  ])
  for (const { id, endpoint, reason } of silent) {
    const named = addresses.find(({ host, port }) => host === endpoint.hostname && port === endpoint.port)
    yield [
      id === undefined ? (named?.name ?? `${endpoint.hostname}:${endpoint.port}`) : serverNameOf(id),
      reason,
    ]
  }
}
