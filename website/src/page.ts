/** A page of the site: its text, and the menus around it. */
import { escapeHtml } from './escape-html.js'
import { addressOf, relativeUrl } from './addresses.js'
import type { Article } from './article.js'
import { sourceOf, type Chapter } from './chapters.js'

export interface Site {
  readonly chapters: readonly Chapter[]
  readonly version: string
  readonly titleOf: (source: string) => string
}

export function pageOf(source: string, article: Article, site: Site): string {
  const address = addressOf(source)
  const to = (target: string): string => escapeHtml(relativeUrl(target, address))
  const title = article.title === 'JWP' ? 'JWP' : `${article.title} · JWP`
  return `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8" />
    <meta name="viewport" content="width=device-width, initial-scale=1" />
    <meta name="color-scheme" content="light dark" />
    <title>${escapeHtml(title)}</title>
    <link rel="icon" href="data:," />
    <link rel="stylesheet" href="${to('site.css')}" />
    <script defer src="${to('site.js')}" data-home="${to('index.html')}"></script>
  </head>
  <body>
    <a class="skip" href="#text">Skip to the text</a>
    <header>
      <button class="quiet" popovertarget="menu">Menu</button>
      <a class="home" href="${to('index.html')}">JWP</a>
      <search></search>
    </header>
    <div class="columns">
      <nav id="menu" popover aria-label="Pages">
        <a class="play" href="${to('playground/index.html')}">Open the playground</a>${menu(source, site, to)}
      </nav>
      <main id="text" tabindex="-1">
${article.html}${neighbours(source, site, to)}</main>
      ${contents(article)}
    </div>
    <footer>JWP ${escapeHtml(site.version)} · MIT licence</footer>
  </body>
</html>
`
}

type UrlResolver = (address: string) => string

function nameOf(page: Chapter['pages'][number], site: Site): string {
  return escapeHtml(typeof page === 'string' ? site.titleOf(page) : page[1])
}

function menu(source: string, site: Site, to: UrlResolver): string {
  return site.chapters
    .map((chapter) => {
      const isHere = chapter.pages.some((page) => sourceOf(page) === source)
      const items = chapter.pages.map((page) => {
        const current = sourceOf(page) === source ? ' aria-current="page"' : ''
        return `<li><a href="${to(addressOf(sourceOf(page)))}"${current}>${nameOf(page, site)}</a></li>`
      })
      const open = isHere || chapter.isAside !== true ? ' open' : ''
      return `
        <details${open}><summary>${escapeHtml(chapter.title)}</summary><ul>${items.join('')}</ul></details>`
    })
    .join('')
}

/** A longer table of contents is reduced to its second-level headings. */
const mostContents = 30

/** Renders the table of contents, unless the page has fewer than three sections. */
function contents({ sections }: Article): string {
  const all = sections.filter(({ level }) => level === 2 || level === 3)
  const parts = all.length <= mostContents ? all : all.filter(({ level }) => level === 2)
  if (parts.length < 3) return ''
  const items = parts.map(({ anchor, text, level }) => {
    const isPart = level === 3 ? ' class="part"' : ''
    return `<li><a href="#${anchor}"${isPart}>${escapeHtml(text)}</a></li>`
  })
  return `<nav class="contents" aria-label="On this page"><h2>On this page</h2><ul>${items.join('')}</ul></nav>`
}

function neighbours(source: string, site: Site, to: UrlResolver): string {
  const pages = site.chapters.flatMap((chapter) => chapter.pages)
  const here = pages.findIndex((page) => sourceOf(page) === source)
  if (here === -1) return ''
  const link = (page: Chapter['pages'][number] | undefined, rel: string, words: string): string =>
    page === undefined
      ? ''
      : `<a rel="${rel}" href="${to(addressOf(sourceOf(page)))}"><small>${words}</small> ${nameOf(page, site)}</a>`
  return `<nav class="neighbours" aria-label="Before and after">${link(pages[here - 1], 'prev', 'Before')}${link(pages[here + 1], 'next', 'Next')}</nav>
`
}
