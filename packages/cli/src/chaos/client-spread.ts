/**
 * Redistributes clients before each round. They stay wherever they fail over to, so after many faults all messages
 * would otherwise enter at one server.
 */
import type { AudienceMember } from '../demo/audience-member.js'
import { waitUntil } from '@jwp/transport'
import type { Fleet } from './fleet.js'

const limitMs = 5_000

/** Disconnects some clients of a server that has more than half of them, and waits for its count to drop. */
export async function spreadClients(fleet: Fleet, audience: readonly AudienceMember[]): Promise<void> {
  const overloaded = fleet.names.find((name) => clientsAt(fleet, audience, name) > audience.length / 2)
  if (overloaded === undefined) return
  const before = clientsAt(fleet, audience, overloaded)
  fleet.scatterClients(overloaded)
  await waitUntil(() => clientsAt(fleet, audience, overloaded) < before, { everyMs: 10, limitMs: limitMs })
}

function clientsAt(fleet: Fleet, audience: readonly AudienceMember[], name: string): number {
  return audience.filter((member) => fleet.nameAt(member.server) === name).length
}
