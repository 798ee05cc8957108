/** Counts the subscribers of the topics on a page. */
import { broadcastFilter, type ClientId } from '@jwp/protocol'
import { TopicTree } from '../../common/topic-tree.js'
import { offlineClients } from '../clients/client-list.js'
import { forEach, type Job } from '../job.js'
import type { QueryParts } from '../parts.js'

/** Of this server's clients, in the same order. */
export function* subscribersOf(needs: QueryParts, topics: readonly string[]): Job<number[]> {
  const { topicReaders, streams, sessions, permissions } = needs
  const counts: number[] = []
  for (const topic of topics) {
    const sets =
      topic === broadcastFilter
        ? streams.all.flatMap(({ taken, clients }) => (taken === 'topics' ? [] : [clients]))
        : topicReaders.of(topic)
    if (sets.length < 2 && !permissions.now.restricts('subscribe') && !needs.ownRules.exist)
      counts.push(sets[0]?.size ?? 0)
    else {
      const allowed = new Set<ClientId>()
      for (const set of sets)
        yield* forEach(set, (id) => {
          const member = sessions.get(id)?.member
          if (member !== undefined && permissions.now.allows(member, 'subscribe', topic)) allowed.add(id)
        })
      counts.push(allowed.size)
    }
    yield
  }
  return counts
}

export function* offlineSubscribersOf(
  needs: QueryParts,
  topics: readonly string[],
): Job<Map<string, number>> {
  const counts = new Map<string, number>()
  const tree = new TopicTree<string>()
  for (const topic of topics) tree.set(topic, topic)
  let visited = 0
  for (const known of topics.length === 0 ? [] : offlineClients(needs)) {
    const matched = new Set<string>()
    for (const { filter, isDurable, group } of known?.view().subscriptions ?? [])
      if (isDurable && group === undefined) for (const topic of tree.matching(filter)) matched.add(topic)
    for (const topic of matched)
      if (needs.permissions.now.allows(known!.subject, 'subscribe', topic))
        counts.set(topic, (counts.get(topic) ?? 0) + 1)
    if (known !== undefined || ++visited % 256 === 0) yield
  }
  return counts
}
