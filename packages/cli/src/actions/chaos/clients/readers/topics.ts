/** The topics of a chaos run, and the filters that its subscribers choose from. */
import type { Random } from '@jwp/protocol'

export const topics = ['team', 'team/red', 'team/red/chat', 'team/blue', 'lamp/hall', 'lamp/red'] as const

/** Each filter matches some of the topics, but not all. */
const filters = ['team/red', 'team/+', 'team/#', '+/red', 'lamp/+', '+/+/chat'] as const

export const everyTopic = '#'

/** Publishers cycle through the topics, so a message's number determines its topic. */
export const topicOf = (number: number): string => topics[number % topics.length]!

/** Picks one or two filters. They may overlap, and a message must still arrive only once. */
export function drawFilters(random: Random): string[] {
  const first = random.pick(filters)
  const second = random.pick(filters)
  return first === second || random.chance(0.5) ? [first] : [first, second]
}
