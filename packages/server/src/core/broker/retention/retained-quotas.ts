/** Decides whether a retained message fits its user's quotas. */
import type { StoredMessage } from '../common/message-codec.js'
import { retainedBytesFor, type Retained } from './retained.js'
import { heapCosts } from '../quotas/heap-costs.js'
import { takeAll, type Quota } from '../quotas/quota.js'

export interface RetainedQuotaNeeds {
  readonly retained: Pick<Retained, 'of' | 'ownerOf'>
  readonly quotas: Readonly<Record<'retainedBytes' | 'retainedTopics', Quota>>
}

/**
 * Checks a retained message against the quotas. One that replaces a message of the same or a larger size always fits,
 * unless it takes the topic over from another user and so exceeds its own user's share.
 * @returns the refusal text, or undefined if the message fits, in which case its quota is claimed
 */
export function whyNotRetained(
  { retained, quotas: { retainedBytes, retainedTopics } }: RetainedQuotaNeeds,
  user: string,
  { topic = '', body }: StoredMessage,
): string | undefined {
  const before = retained.of(topic)
  const bytes = retainedBytesFor(topic, body.length)
  const growth = bytes - (before === undefined ? 0 : retainedBytesFor(topic, before.line.length))
  const topicBytes = heapCosts.retainedTopic(topic)
  const isOwn = before !== undefined && retained.ownerOf(before) === user
  const isWithinShare = (quota: Quota, more: number): boolean => quota.usage.of(user) + more <= quota.share
  const needsNone = (quota: Quota, more: number): boolean => isOwn || isWithinShare(quota, more)
  const refused = takeAll(user, [
    [retainedBytes, topic, growth <= 0 && needsNone(retainedBytes, bytes) ? 0 : isOwn ? growth : bytes],
    [retainedTopics, topic, before !== undefined && needsNone(retainedTopics, topicBytes) ? 0 : topicBytes],
  ])
  if (refused === undefined) return undefined
  const { quota, amount, whyNot } = refused
  const total = quota.usage.total + amount
  const reserve = total > quota.limit ? '' : ' less the reserve for other users'
  const why =
    quota === retainedBytes
      ? `retained messages would take ${total} bytes, over the limit of ${quota.limit} (--retained-bytes)${reserve}`
      : whyNot
  return `${why}; clear other topics by retaining an empty message`
}
