/**
 * Generates clients that use `room/` topics, and operators that change those topics' ACLs at any server. Each option
 * has its own random generator, so that the rest of the plan does not depend on it.
 */
import { Random } from '@jwp/protocol'
import type { Limits } from '@jwp/server/core'
import { roomCount } from '../processes/room-client.js'
import type { RoomsPlan } from './world-plan.js'

/** In half of the runs, the clients also send requests to each other's inboxes. */
export const drawInboxes = (seed: number): Pick<RoomsPlan, 'letters' | 'requests'> =>
  new Random(seed ^ 0x1e77e5).chance(0.5) ? { letters: true, requests: true } : {}

export const drawReplays = (seed: number): Pick<RoomsPlan, 'asksForPast'> =>
  new Random(seed ^ 0x9a57).chance(0.6) ? { asksForPast: true } : {}

/** In half of the runs, an EventSource subscribes to the topics too. */
export function drawEventSource(seed: number): Pick<RoomsPlan, 'eventSource'> {
  const random = new Random(seed ^ 0x55e)
  return random.chance(0.5)
    ? { eventSource: { startAtMs: 1_500 + random.below(3_000), last: random.pick([0, 3, 20]) } }
    : {}
}

/** In half of the runs, adds ACL changes that restrict publishing. */
export function withPublishRules(seed: number, rooms: RoomsPlan, harmMs: number): RoomsPlan {
  const random = new Random(seed ^ 0x511e7)
  if (!random.chance(0.5)) return rooms
  const changes = drawRooms(random, harmMs).changes.map((change) => ({ ...change, may: 'publish' as const }))
  return { ...rooms, changes: [...rooms.changes, ...changes] }
}

/**
 * Adds further kinds of ACL rules: some rules apply to `users`, and some filters begin with `{user}` or
 * `{client}`. The subscribers are anonymous and have no client id, so of these rules only a deny with such a
 * placeholder affects them.
 */
export function withPlaceholderRules(seed: number, rooms: RoomsPlan): RoomsPlan {
  const random = new Random(seed ^ 0xac14)
  if (!random.chance(0.5)) return rooms
  const changes = rooms.changes.map((change) => ({
    ...change,
    who: random.chance(0.2) ? 'users' : change.who,
    // Put placeholders only in the rules for `room/2`. A placeholder matches any level here, so such a deny rule for
    // the other topics would end the subscriptions to `+/0` and `+/1`.
    filter: change.filter.replace('room/2', random.pick(['room/2', '{user}/2', '{client}/2'])),
  }))
  return { ...rooms, changes }
}

/** In some runs, the store for retained messages is very small. */
export function drawRetainedBytes(seed: number): Pick<Limits, 'retainedBytes'> | undefined {
  const random = new Random(seed ^ 0x2e7a1)
  return random.chance(0.4) ? { retainedBytes: random.pick([150, 300]) } : undefined
}

export function drawRooms(random: Random, harmMs: number): RoomsPlan {
  const rooms = Array.from({ length: roomCount }, (_, k) => `room/${k}`)
  return {
    clients: Array.from({ length: 2 + random.below(2) }, (_, k) => ({
      name: `r${k}`,
      startAtMs: Math.floor(random.between(200, 1_500)),
      publishEveryMs: random.pick([40, 100, 300]),
    })),
    changes: Array.from({ length: 3 + random.below(10) }, () => ({
      atMs: Math.floor(random.between(300, harmMs)),
      server: random.below(16),
      who: random.pick(['everyone', 'anonymous', 'user:somebody else']),
      filter: random.pick(rooms),
      verdict: random.pick(['deny', 'deny', 'allow', 'default'] as const),
    })),
  }
}
