/** Decides whether a retained message fits its user's quotas. */
import type { StoredMessage } from '../message-codec.js'
import { retainedBytesFor, type Retained } from '../subscriptions/retained.js'
import { heapCosts } from './heap-costs.js'
import type { Quota } from './quota.js'

export interface RetainedRoomNeeds {
  readonly retained: Pick<Retained, 'of' | 'ownerOf'>
  readonly quotas: Readonly<Record<'retainedBytes' | 'retainedTopics', Quota>>
}

/**
 * A message that replaces a larger or equal one always fits, unless its user would take over more than its share.
 * @param use `take`: it is published now, and its room is claimed
 * @returns undefined if it fits
 */
export function whyNotRetained(
  { retained, quotas: { retainedBytes, retainedTopics } }: RetainedRoomNeeds,
  user: string,
  { topic = '', body }: StoredMessage,
  use: 'check' | 'take',
): string | undefined {
  const before = retained.of(topic)
  const bytes = retainedBytesFor(topic, body.length)
  const growth = bytes - (before === undefined ? 0 : retainedBytesFor(topic, before.line.length))
  const topicBytes = heapCosts.retainedTopic(topic)
  const isOwn = before !== undefined && retained.ownerOf(before) === user
  const isWithinShare = (quota: Quota, more: number): boolean => quota.usage.of(user) + more <= quota.share
  const needsNone = (quota: Quota, more: number): boolean => isOwn || isWithinShare(quota, more)
  const needed = [
    [retainedBytes, growth <= 0 && needsNone(retainedBytes, bytes) ? 0 : isOwn ? growth : bytes],
    [retainedTopics, before !== undefined && needsNone(retainedTopics, topicBytes) ? 0 : topicBytes],
  ] as const
  for (const [quota, amount] of needed) {
    const whyNot = quota.whyNot(user, amount, topic)
    if (whyNot === undefined) continue
    const total = quota.usage.total + amount
    const reserve = total > quota.limit ? '' : ' less the reserve for other users'
    const why =
      quota === retainedBytes
        ? `retained messages would take ${total} bytes, over the limit of ${quota.limit} (--retained-bytes)${reserve}`
        : whyNot
    return `${why}; clear other topics by retaining an empty message`
  }
  if (use === 'take') for (const [quota, amount] of needed) quota.claim(topic, user, amount)
  return undefined
}
