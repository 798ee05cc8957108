/** Decides where a requester may direct a reply, which the responder publishes with its own name and permissions. */
import { inboxKindOf, isOwnInbox, whyNoTopic } from '@jwp/protocol'
import type { AccessRules } from './access-rules.js'
import type { Subject } from './rule.js'

/**
 * The requester must be able to read the topic. Unless that is its own inbox, it must also be allowed to publish there:
 * otherwise any reader of a read-only topic could have a responder write to it.
 */
export function mayDirectReply(rules: AccessRules, requester: Subject, topic: string): boolean {
  if (whyNoTopic(topic) !== undefined || !rules.allows(requester, 'subscribe', topic)) return false
  return inboxKindOf(topic) === undefined
    ? rules.allows(requester, 'publish', topic)
    : isOwnInbox(topic, requester.username, undefined)
}
