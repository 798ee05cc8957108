import { maxTopicBytes, maxTopicLevels } from './limits.js'
import { memberTopicOf } from './rooms.js'
import { isReservedTopic, whyNoFilter, whyNoTopic } from './topics.js'

const longestId = 'f'.repeat(32)
const maxRoomBytes = maxTopicBytes - memberTopicOf('', longestId).length

/** An error message if this topic is not a valid room name, otherwise undefined. */
export function whyNoRoom(value: unknown): string | undefined {
  const whyNot = whyNoTopic(value)
  if (whyNot !== undefined) return whyNot
  if (isReservedTopic(value as string)) return 'an inbox has no members'
  if (whyNoFilter(memberTopicOf(value as string, longestId)) === undefined) return undefined
  return `the topic of a room has at most ${maxRoomBytes} bytes and ${maxTopicLevels - 2} levels`
}
