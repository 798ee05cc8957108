/**
 * Redistributes clients before each round. They stay wherever they fail over to, so after many faults all messages
 * would otherwise enter at one server.
 */
import type { BroadcastClient } from '../../../shared/workload/broadcast-client.js'
import { waitUntil } from '@jwp/transport'
import type { Fleet } from '../fleet/fleet.js'

const limitMs = 5_000

/** Disconnects some clients of a server that has more than half of them, and waits for its count to drop. */
export async function spreadClients(
  fleet: Fleet,
  broadcastClients: readonly BroadcastClient[],
): Promise<void> {
  const overloaded = fleet.names.find(
    (name) => clientsAt(fleet, broadcastClients, name) > broadcastClients.length / 2,
  )
  if (overloaded === undefined) return
  const before = clientsAt(fleet, broadcastClients, overloaded)
  fleet.scatterClients(overloaded)
  await waitUntil(() => clientsAt(fleet, broadcastClients, overloaded) < before, {
    everyMs: 10,
    limitMs: limitMs,
  })
}

function clientsAt(fleet: Fleet, broadcastClients: readonly BroadcastClient[], name: string): number {
  return broadcastClients.filter((member) => fleet.nameAt(member.server) === name).length
}
