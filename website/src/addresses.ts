/** Where a file of the checkout is on the site. Folders stay as they are, so pages find each other as files do. */
import { posix } from 'node:path'

const isPicture = (source: string): boolean => /\.(png|svg|jpg)$/.test(source)

/** Tools read it as it is, so the site also has the file itself, beside the page that shows it. */
export const isApiDescription = (source: string): boolean => source.endsWith('-api.yaml')

/** A folder ends in a slash. What is no text for readers, such as a unit for systemd, gets a page that shows it. */
export function addressOf(source: string): string {
  if (source === '' || source.endsWith('/')) return `${source}index.html`
  if (isPicture(source)) return source
  if (!source.endsWith('.md')) return `${source}.html`
  return source.replace(/(^|\/)README\.md$/, '$1index.md').replace(/\.md$/, '.html')
}

/** The way from one page to another: relative, so that the site works in any folder of any server, and without one. */
export function wayTo(address: string, from: string): string {
  return posix.relative(posix.dirname(from), address)
}

export interface Link {
  /** Of the checkout. */
  readonly source: string
  /** With its `#`, or nothing. */
  readonly anchor: string
}

/** What a link of a Markdown file means; undefined: an address elsewhere, or a place on the same page. */
export function linkFrom(source: string, href: string): Link | undefined {
  if (/^([a-z][a-z+.-]*:|#|\/\/)/i.test(href)) return undefined
  const [, path = '', anchor = ''] = /^([^#]*)(#.*)?$/.exec(href) ?? []
  const folder = source.endsWith('/') ? source : posix.dirname(source)
  return { source: posix.join(folder, decodeURI(path)), anchor }
}

export { isPicture }
