/** Decides which subscriptions a `skip` entry concerns, from the topics that it lists. */
import { filterMatches, filtersOverlap, isExactFilter, MalformedMessage, type LogIndex } from '@jwp/protocol'
import { skippedTopicListShape, type SkippedTopicList, type TopicNames } from '@jwp/protocol/internal'
import type { LogView } from '../../../replication/services.js'
import { firstWhere } from '../../common/first-where.js'
import { mayMatchIn } from '../values/lost-topics.js'

/** What a subscriber reads. */
export interface Interest {
  readonly filters: Iterable<string>
  readonly broadcasts: boolean
  /** The subscriber may lose messages that were published at QoS 0. */
  readonly reliableOnly?: boolean | undefined
  /** The subscriber's ACLs. Default: it may read every topic. */
  readonly mayRead?: ((topic: string) => boolean) | undefined
}

/** The topics that the `skip` entry at `index` lists. Undefined if it lists none, so that any topic may be affected. */
export function skippedTopicsAt(
  log: Pick<LogView, 'skipOriginAt'>,
  index: LogIndex,
): SkippedTopicList | undefined {
  try {
    return skippedTopicListShape(log.skipOriginAt(index)?.content, 'skip')
  } catch (error) {
    if (error instanceof MalformedMessage) return undefined
    throw error
  }
}

/** False if none of the skipped messages was for this subscriber. */
export function mayConcern(topics: SkippedTopicList | undefined, interest: Interest): boolean {
  if (topics === undefined) return true
  const lists = interest.reliableOnly === true ? [topics.reliable] : [topics.reliable, topics.others]
  if (interest.broadcasts && lists.some(hasBroadcasts)) return true
  for (const filter of interest.filters)
    if (lists.some((names) => mayMatch(names, filter, interest))) return true
  return false
}

const hasBroadcasts = ({ filters, ranges }: TopicNames): boolean =>
  filters.includes('') || ranges.some(([low]) => low === '')

/** Each list's sorted topics and its wildcard filters, separated once because every session of a fleet consults the list. */
const indexes = new WeakMap<TopicNames, { readonly exact: string[]; readonly wildcards: string[] }>()

function mayMatch(names: TopicNames, filter: string, { mayRead = () => true }: Interest): boolean {
  if (!indexes.has(names))
    indexes.set(names, {
      exact: names.filters.filter((name) => name !== '' && isExactFilter(name)).sort(),
      wildcards: names.filters.filter((name) => !isExactFilter(name)),
    })
  const { exact, wildcards } = indexes.get(names)!
  const mayMatchRange = mayMatchIn(filter)
  if (names.ranges.some(([low, high]) => mayMatchRange({ low, high }))) return true
  if (wildcards.some((other) => filtersOverlap(filter, other))) return true
  const prefix = filter.replace(/\/?[+#].*/s, '')
  const first = firstWhere(exact, (topic) => topic >= prefix)
  const end = prefix === filter ? first + 1 : exact.length
  for (let k = first; k < end && exact[k]?.startsWith(prefix) === true; k++)
    if (filterMatches(filter, exact[k]!) && mayRead(exact[k]!)) return true
  return false
}
