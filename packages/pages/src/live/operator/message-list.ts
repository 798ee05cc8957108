/** Joins the pages of `/messages` into one bounded list. */
import type { MessagePage, MessageReport } from '@jwp/protocol/internal'

export interface ListedMessage extends MessageReport {
  /** Messages between this one and the next older one in the list were skipped. */
  readonly followsGap?: boolean
}

export interface MessageList extends MessagePage {
  readonly messages: readonly ListedMessage[]
}

export const maxListed = 200

/** @param page the first page, or the answer to a poll with `list.after` */
export function withNewer(list: MessageList | undefined, page: MessagePage): MessageList {
  if (list === undefined) return page
  if (page.messages.length === 0) return { ...list, after: page.after }
  const newer = page.messages.map((message) => ({ ...message, followsGap: message.cursor === page.before }))
  const all = [...newer, ...list.messages]
  const messages = all.slice(0, maxListed)
  const hasOlder = all.length > maxListed || (list.messages.length === 0 && page.before !== undefined)
  return { messages, after: page.after, before: hasOlder ? messages.at(-1)!.cursor : list.before }
}

/** @param page the answer to a request with `list.before` */
export function withOlder(list: MessageList, page: MessagePage): MessageList {
  const all = [...list.messages, ...page.messages]
  const messages = all.slice(-maxListed)
  // If the size limit dropped the newest messages, move `after` back so that the next poll fetches them again.
  return { messages, before: page.before, after: all.length > maxListed ? messages[0]!.cursor : list.after }
}
