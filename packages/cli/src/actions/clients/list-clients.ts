/** Implements `jwp clients list`. */
import type { ClientProtocol, ClientSort, ClientSummary } from '@jwp/protocol/internal'
import type { OperatorClient } from '../../shared/access/operator-answer.js'
import { printList, type ListSettings } from '../../shared/lists/print-list.js'
import { drawClients } from './draw-clients.js'

interface ClientListSettings extends ListSettings {
  readonly search: string | undefined
  readonly user: string | undefined
  readonly server: string | undefined
  readonly protocol: ClientProtocol | undefined
  readonly subscribedTo: string | undefined
  readonly lagging: boolean
  readonly offline: boolean
  readonly includeOffline: boolean
  readonly sort: ClientSort | undefined
}

export function listClients(api: OperatorClient, settings: ClientListSettings): Promise<void> {
  const { search, user, server, protocol, subscribedTo: topic, sort = 'id' } = settings
  const state = settings.offline ? 'offline' : settings.includeOffline ? 'all' : undefined
  const lagging = settings.lagging ? 'true' : undefined
  return printList(
    api,
    {
      name: 'clients',
      path: '/clients',
      parameters: { search, user, server, protocol, topic, state, lagging, sort },
      isAscending: ['id', 'user', 'address', 'server'].includes(sort),
      keyOf: (row: ClientSummary) => row.connection ?? JSON.stringify([row.id, row.username, row.protocol]),
      draw: drawClients,
    },
    settings,
  )
}
