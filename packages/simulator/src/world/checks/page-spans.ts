/** The range of timestamps that each page of a paged history read covers. */
import { parseCursor } from '@jwp/protocol/internal'
import type { Page, Walk } from '../processes/history-reader.js'
import { entryKey } from './log-shadow.js'

/** The range of timestamps that each page covers. Both bounds are exclusive. */
export function spansOf({ isBackward, pages }: Walk): { page: Page; low: number; high: number }[] {
  let from = isBackward ? Infinity : 0
  return pages.map((page) => {
    const { messages, end } = page
    // A forward page covers all up to its cursor, which may lie beyond its last message.
    const reached = (): number => (isBackward ? messages[0]!.timestamp! : parseCursor(end.after)!.timestamp)
    const to = end.more ? reached() : isBackward ? 0 : Infinity
    const [low, high] = isBackward ? [to, from] : [from, to]
    from = to
    return { page, low, high }
  })
}

export const keysOf = (pages: readonly Page[]): string[] =>
  pages.flatMap(({ messages }) => messages.map(({ publisher, n }) => entryKey(publisher!, n!)))

export const nameOf = ({ filter, isBackward }: Walk): string =>
  `${filter} ${isBackward ? 'backwards' : 'forwards'}`
