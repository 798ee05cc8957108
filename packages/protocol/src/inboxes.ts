/**
 * Inboxes are topics that any client may publish to but only their owner may read. `$user/NAME` and its subtopics
 * belong to that user, and `$session/SESSION` to one session, anonymous or not.
 */
import { anonymous } from './client-commands.js'
import type { SessionId } from './ids.js'

export type InboxKind = 'user' | 'session'

/** Characters to escape in a username: the escape character, level separators, wildcards and control characters. */
const unfit = /[%/+#\p{Cc}]/gu

/**
 * The topic of this user's inbox, which only that user can subscribe to.
 * @example await connection.send({ text: 'psst' }, { topic: inboxOf('ann') })
 */
export function inboxOf(username: string): string {
  return `$user/${username.replace(unfit, encodeURIComponent)}`
}

/** The kind of inbox that this topic or filter belongs to, if any. */
export function inboxKindOf(name: string): InboxKind | undefined {
  if (name.startsWith('$user/')) return 'user'
  return name.startsWith('$session/') ? 'session' : undefined
}

/**
 * False if the filter addresses the inbox of another user or session.
 * @param session undefined if the client has none
 */
export function isOwnInbox(filter: string, username: string, session: SessionId | undefined): boolean {
  const kind = inboxKindOf(filter)
  if (kind === undefined) return true
  const owner = filter.split('/', 2).join('/')
  return kind === 'user'
    ? username !== anonymous && owner === inboxOf(username)
    : session !== undefined && owner === `$session/${session}`
}

/**
 * The topic for the reply to a message: the publishing session's inbox, followed by the publisher id and message
 * number. Undefined if the publisher is not a session.
 * @param n the message number, or `+` for a filter that matches all replies
 */
export function answerTopicOf(publisher: string, n: number | '+'): string | undefined {
  const [session] = /^[0-9a-f]{32}(?=$|\.)/.exec(publisher) ?? []
  return session && `$session/${session}/answer/${publisher}/${n}`
}
