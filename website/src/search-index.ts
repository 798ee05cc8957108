/** Builds the search index. It is a script rather than JSON, because a file: page cannot fetch data. */
import { addressOf } from './addresses.js'
import type { Article } from './article.js'

/** An index entry, as read by `website/browser/search.ts`. */
export type Entry = readonly [address: string, page: string, heading: string, words: string]

/** Deeper headings, such as a function's parameters, are indexed as part of their parent section. */
const smallestLevel = 3

export function searchIndexOf(articles: ReadonlyMap<string, Article>): string {
  const entries: [address: string, page: string, heading: string, words: string][] = []
  for (const [source, { title, sections }] of articles)
    for (const { level, anchor, text, words } of sections) {
      if (level === 1) entries.push([addressOf(source), title, '', words])
      else if (level <= smallestLevel) entries.push([`${addressOf(source)}#${anchor}`, title, text, words])
      else entries.at(-1)![3] += words
    }
  return `searchEntries(${JSON.stringify(entries satisfies Entry[])})\n`
}
