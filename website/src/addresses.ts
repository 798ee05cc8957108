/** Maps repository paths to site URLs. The folder structure is kept, so that relative links still work. */
import { posix } from 'node:path'

const isPicture = (source: string): boolean => /\.(png|svg|jpg)$/.test(source)

/** An API description is also published as a raw file, for tools. */
export const isApiDescription = (source: string): boolean => source.endsWith('-api.yaml')

/**
 * The URL for a source path, where a folder ends in a slash. Other text files, such as systemd units, get an HTML page
 * too.
 */
export function addressOf(source: string): string {
  if (source === '' || source.endsWith('/')) return `${source}index.html`
  if (isPicture(source)) return source
  if (!source.endsWith('.md')) return `${source}.html`
  return source.replace(/(^|\/)README\.md$/, '$1index.md').replace(/\.md$/, '.html')
}

/** The relative URL from one page to another, so that the site works under any path and without a server. */
export function relativeUrl(address: string, from: string): string {
  return posix.relative(posix.dirname(from), address)
}

export interface Link {
  /** The target's path in the repository. */
  readonly source: string
  /** The fragment including its `#`, or an empty string. */
  readonly anchor: string
}

/** Resolves a link in a Markdown file. Returns undefined for external and same-page links. */
export function linkFrom(source: string, href: string): Link | undefined {
  if (/^([a-z][a-z+.-]*:|#|\/\/)/i.test(href)) return undefined
  const [, path = '', anchor = ''] = /^([^#]*)(#.*)?$/.exec(href) ?? []
  const folder = source.endsWith('/') ? source : posix.dirname(source)
  return { source: posix.join(folder, decodeURI(path)), anchor }
}

export { isPicture }
