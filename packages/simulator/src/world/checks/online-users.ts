/** Checks that, once the cluster is stable, the presence table lists exactly the connected users. */
import { LibraryClient } from '../processes/library-client.js'
import { PlainClient } from '../processes/plain-client.js'
import { VisitClient } from '../processes/visit-client.js'
import type { World } from '../world.js'
import { recipientOf, userOf } from './presence-model.js'

/** Describes the first mismatch, or returns undefined if presence is correct. */
export function whyPresenceIsWrong(world: World): string | undefined {
  const [server] = world.alive()
  const told = server!.core
    .inspect()
    .presence()
    .users.flatMap(([name, { connections }]) => connections.map(([home]) => `${name} at ${home}`))
    .sort()
  const is = connectionsOf(world).sort()
  if (told.join() !== is.join()) return `connected are ${shown(is)}; the log tells of ${shown(told)}`
  const online = [...new Set(is.map((text) => userOf(text.split(' ')[0]!)))].sort().join()
  for (const client of world.clients) {
    if (!(client instanceof VisitClient || client instanceof LibraryClient)) continue
    if (!client.isAlive || !client.isCareful || client.online === undefined) continue
    const heard = [...client.online].sort().join()
    if (heard !== online) return `${client.host} was told of ${heard}; connected are ${online}`
  }
  return undefined
}

const shown = (connections: readonly string[]): string => connections.join(', ').replaceAll('\n', '/')

function connectionsOf(world: World): string[] {
  const members = world.members.flatMap(({ username, endpoint }) =>
    endpoint === undefined ? [] : [`${username} at ${world.serverAt(endpoint)?.id}`],
  )
  const others = world.clients.flatMap((client) => {
    const username = nameOf(client)
    if (!client.isAlive || client.endpoint === undefined || username === undefined) return []
    return [`${recipientOf(username, client.options.device)} at ${world.serverAt(client.endpoint)?.id}`]
  })
  return [...members, ...others]
}

function nameOf(client: World['clients'][number]): string | undefined {
  if (client instanceof LibraryClient) return client.account?.username
  if (client instanceof VisitClient) return client.account.username
  return client instanceof PlainClient ? client.options.username : undefined
}
