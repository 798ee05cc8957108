/**
 * Names of topics, and filters that choose among them. The rules are MQTT's, so that a topic means the same to its
 * programs: levels between slashes; in a filter `+` stands for one level, and `#` at the end for all that follow, and for
 * the level before it.
 */
import { isDeadLetterTopic } from './groups.js'
import { inboxKindOf } from './inboxes.js'
import { maxTopicBytes, maxTopicLevels } from './limits.js'
import { isMemberTopic } from './rooms.js'
import { isSystemTopic } from './system-topics.js'
import { utf8Length } from './utf8-length.js'

export { eventsTopic } from './system-topics.js'

/** Topics that begin with it belong to the servers, and no wildcard at a filter's beginning stands for them. */
const reserved = '$'
/** What cannot be shown in a line of a terminal, or written in UTF-8. */
const unfit = /[\p{Cc}\p{Cs}]/u

/** Why nothing can be published under this name, in words; undefined: it is a topic. */
export function whyNoTopic(value: unknown): string | undefined {
  if (typeof value !== 'string') return 'a topic must be a string'
  if (usualTopic.test(value) && value.length <= maxTopicBytes) return undefined
  return (
    whyNoName('a topic', value) ??
    (/[+#]/.test(value) ? 'a topic must not contain + or #' : undefined) ??
    whyNoOwner(value)
  )
}

/** Why this chooses nothing, in words; undefined: it is a filter. */
export function whyNoFilter(value: unknown): string | undefined {
  if (typeof value !== 'string') return 'a filter must be a string'
  if (isSystemTopic(value)) return undefined
  const whyNot = whyNoName('a filter', value, isDeadLetterTopic(value) || isMemberTopic(value))
  if (whyNot !== undefined) return whyNot
  const levels = value.split('/')
  if (levels.some((level) => level.length > 1 && /[+#]/.test(level)))
    return 'in a filter, + and # stand for whole levels: a/+/b, a/#'
  return levels.slice(0, -1).includes('#') ? 'in a filter, # must be the last level' : whyNoOwner(value)
}

export function filterMatches(filter: string, topic: string): boolean {
  if (isHiddenFrom(filter, topic)) return false
  // Each message is checked against ACLs, so neither is split.
  for (let [at, from] = [0, 0]; ;) {
    const [end, to] = [levelEnd(filter, at), levelEnd(topic, from)]
    const isLast = end === filter.length
    if (isLast && end === at + 1 && filter[at] === '#') return true
    if (from > topic.length) return false
    if (end !== at + 1 || filter[at] !== '+') {
      if (end - at !== to - from) return false
      for (let k = 0; at + k < end; k++)
        if (filter.charCodeAt(at + k) !== topic.charCodeAt(from + k)) return false
    }
    if (isLast) return to === topic.length
    at = end + 1
    from = to + 1
  }
}

function levelEnd(name: string, from: number): number {
  const slash = name.indexOf('/', from)
  return slash === -1 ? name.length : slash
}

/** Whether the first matches all that the second does. */
export function filterCovers(filter: string, other: string): boolean {
  if (isHiddenFrom(filter, other)) return false
  // Every topic has a level.
  const [chosen, levels] = [filter.split('/'), other === '#' ? ['+', '#'] : other.split('/')]
  for (const [k, level] of chosen.entries()) {
    if (level === '#') return true
    if (k >= levels.length || levels[k] === '#') return false
    if (level !== '+' && level !== levels[k]) return false
  }
  return chosen.length === levels.length
}

/** Whether some topic matches both. */
export function filtersOverlap(filter: string, other: string): boolean {
  if (isHiddenFrom(filter, other) || isHiddenFrom(other, filter)) return false
  const [chosen, levels] = [filter.split('/'), other.split('/')]
  for (let k = 0; k < Math.max(chosen.length, levels.length); k++) {
    const [a, b] = [chosen[k], levels[k]]
    if (a === '#' || b === '#') return true
    if (a === undefined || b === undefined) return false
    if (a !== '+' && b !== '+' && a !== b) return false
  }
  return true
}

/** Whether one topic at most matches. */
export function isExactFilter(filter: string): boolean {
  return !/[+#]/.test(filter)
}

/** Whether a wildcard at a filter's beginning may stand for this topic's first level. */
export function isReservedTopic(topic: string): boolean {
  return topic.startsWith(reserved)
}

/** Most topics are plain words, and each message is looked at. */
const usualTopic = new RegExp(`^[-.\\w]+(?:/[-.\\w]+){0,${maxTopicLevels - 1}}$`)

function whyNoName(what: string, value: string, mayBeReserved = false): string | undefined {
  if (value === '') return `${what} must not be empty`
  // No character takes less than a byte: of something huge only the length is looked at.
  if (value.length > maxTopicBytes || utf8Length(value) > maxTopicBytes)
    return `${what} has at most ${maxTopicBytes} bytes`
  if (unfit.test(value)) return `${what} must not contain control characters or unpaired surrogates`
  if (value.split('/').length > maxTopicLevels) return `${what} has at most ${maxTopicLevels} levels`
  return !mayBeReserved && value.startsWith(reserved) && inboxKindOf(value) === undefined
    ? 'topics that begin with $ are reserved'
    : undefined
}

/** An inbox has one owner, whom its second level names. */
function whyNoOwner(value: string): string | undefined {
  return inboxKindOf(value) !== undefined && /^[^/]+\/(?:$|[/+#])/.test(value)
    ? 'an inbox has one owner: $user/NAME'
    : undefined
}

/** A wildcard at a filter's beginning does not stand for what is reserved. */
const isHiddenFrom = (filter: string, other: string): boolean =>
  other.startsWith(reserved) && /^[+#]/.test(filter)
