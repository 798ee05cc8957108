/**
 * Generates clients that publish to topics, subscribe and unsubscribe. Uses its own random generators, so that the rest
 * of the plan does not depend on it.
 */
import { Random } from '@jwp/protocol'
import type { ClientPlan, ServerPlan, TopicChange } from './world-plan.js'

export const topics = ['team/red', 'team/red/chat', 'team/blue', 'team', 'lobby']
export const filters = [...topics, 'team/+', 'team/#', '+/red', '#', 'team/+/chat', 'elsewhere']

export function drawTopics(seed: number, servers: readonly ServerPlan[], harmMs: number): ClientPlan[] {
  const random = new Random(seed ^ 0x70b1c5)
  if (!random.chance(0.25)) return []
  const names = servers.map((server) => server.name)
  return Array.from({ length: 2 + random.below(4) }, (_, i): ClientPlan => {
    const own = random.pick(names)
    return {
      name: `t${i}`,
      program: random.chance(0.5) ? 'library' : 'independent',
      servers: [own, ...names.filter((name) => name !== own)],
      startAtMs: Math.floor(random.between(200, 1_400)),
      ackLevel: 'logged',
      publishEveryMs: i === 0 || random.chance(0.6) ? random.pick([40, 100, 300]) : undefined,
      topics: {
        subscribe: filters.filter(() => random.chance(0.2)),
        publishTo: topics.filter((_topic, k) => k === i % topics.length || random.chance(0.4)),
        changes: random.chance(0.6) ? drawChanges(random, harmMs) : [],
      },
    }
  })
}

/** Publishers for the topics to which devices have durable subscriptions. */
export function drawPublishers(seed: number, servers: readonly ServerPlan[]): ClientPlan[] {
  const random = new Random(seed ^ 0x5bea6e)
  const names = servers.map((server) => server.name)
  return Array.from({ length: 1 + random.below(2) }, (_, i): ClientPlan => {
    const own = random.pick(names)
    return {
      name: `d${i}`,
      program: random.chance(0.5) ? 'library' : 'independent',
      servers: [own, ...names.filter((name) => name !== own)],
      startAtMs: Math.floor(random.between(200, 1_400)),
      ackLevel: 'logged',
      publishEveryMs: random.pick([40, 100, 300]),
      topics: { subscribe: [], publishTo: topics, changes: [] },
    }
  })
}

function drawChanges(random: Random, harmMs: number): TopicChange[] {
  const times = Array.from({ length: 1 + random.below(8) }, () => Math.floor(random.between(1_000, harmMs)))
  return times
    .sort((a, b) => a - b)
    .map((atMs) => ({ atMs, does: random.pick(['subscribe', 'unsubscribe']), filter: random.pick(filters) }))
}
