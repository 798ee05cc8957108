/**
 * Inboxes: topics to which everybody may publish, and which one reader has alone. `$user/NAME` and what is below it
 * belongs to that user, `$session/SESSION` to one session, named or not.
 */
import { anonymous } from './client-commands.js'
import type { SessionId } from './ids.js'

export type InboxKind = 'user' | 'session'

/** They would be levels of their own, wildcards, or nothing that a topic may have. */
const unfit = /[%/+#\p{Cc}]/gu

/**
 * The topic of this user's inbox, which only that user can subscribe to.
 * @example await connection.send({ text: 'psst' }, { topic: inboxOf('ann') })
 */
export function inboxOf(username: string): string {
  return `$user/${username.replace(unfit, encodeURIComponent)}`
}

/** Whose inbox this topic or filter is of; undefined: of none. */
export function inboxKindOf(name: string): InboxKind | undefined {
  if (name.startsWith('$user/')) return 'user'
  return name.startsWith('$session/') ? 'session' : undefined
}

/**
 * Whether a client may subscribe to this filter, as far as it is one of an inbox. @param session undefined: it has none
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
 * Where the answer to a message belongs: in the inbox of the session that published it, under the name of that program
 * and the number of its message. Undefined: it has no session, and cannot be answered.
 * @param n `+`: the answers to all of its messages
 */
export function answerTopicOf(publisher: string, n: number | '+'): string | undefined {
  const [session] = /^[0-9a-f]{32}(?=$|\.)/.exec(publisher) ?? []
  return session && `$session/${session}/answer/${publisher}/${n}`
}
