/** Finds where the reply to a received message goes. */
import { answerTopicOf } from '@jwp/protocol'
import type { Broadcast } from './broadcast.js'
import { BadOption, MessageRefused, NotPublished } from './errors.js'
import type { ReplyTo } from './properties.js'
import { shown } from './shown.js'

/** @returns an error if the requester cannot be reached, which no retry changes */
export function replyAddressOf({
  publisher,
  n,
  replyTo,
}: Pick<Broadcast, 'publisher' | 'n' | 'replyTo'>): Omit<ReplyTo, 'access'> | Error {
  // A session's inbox needs no correlation data.
  const topic = answerTopicOf(publisher, n)
  if (topic !== undefined) return { topic }
  if (replyTo === undefined) return new BadOption('respond: this message is not a request')
  if (replyTo.access === 'allowed') return replyTo
  const about = `respond: the Response Topic ${shown(replyTo.topic)}`
  return replyTo.access === 'denied'
    ? new MessageRefused(
        `${about} is denied: the requester needs permission to subscribe to it and, unless it is its own inbox, to publish to it`,
        'forbidden',
      )
    : new NotPublished(`${about} was not checked against the ACLs when the request was stored`)
}
