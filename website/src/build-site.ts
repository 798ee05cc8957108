/** Builds the whole site, and returns its files by URL path. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { addressOf, isApiDescription, isPicture, linkFrom, relativeUrl } from './addresses.js'
import { ArticleWriter, type Article } from './article.js'
import { chaptersWith, referenceFolder, sourceOf } from './chapters.js'
import { Checkout } from './checkout.js'
import { startHighlighter } from './highlight.js'
import { pageOf } from './page.js'
import { referenceOf } from './reference.js'
import { searchIndexOf } from './search-index.js'

export async function buildSite(root: string): Promise<Map<string, string | Buffer>> {
  const checkout = new Checkout(root, await referenceOf(root, referenceFolder))
  const writer = new ArticleWriter(await startHighlighter())
  const chapters = chaptersWith(checkout.guides())
  const articles = new Map<string, Article>()
  const files = new Map<string, string | Buffer>()

  // The set grows during iteration, as the pages' links are followed.
  const wanted = new Set(chapters.flatMap(({ pages }) => pages.map(sourceOf)))
  for (const source of wanted) {
    if (isPicture(source)) {
      files.set(addressOf(source), readFileSync(join(root, source)))
      continue
    }
    if (isApiDescription(source)) files.set(source, readFileSync(join(root, source)))
    const follow = (href: string): string => {
      const link = linkFrom(source, href)
      if (link === undefined) return href
      const target = checkout.sourceOf(link.source)
      wanted.add(target)
      return encodeURI(relativeUrl(addressOf(target), addressOf(source))) + link.anchor
    }
    articles.set(source, writer.write(checkout.markdownOf(source), follow))
  }

  const { version } = JSON.parse(readFileSync(join(root, 'lerna.json'), 'utf8')) as { version: string }
  const site = { chapters, version, titleOf: (source: string) => articles.get(source)!.title }
  for (const [source, article] of articles) files.set(addressOf(source), pageOf(source, article, site))
  return files.set('search-index.js', searchIndexOf(articles))
}
