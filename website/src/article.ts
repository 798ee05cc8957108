/** Renders Markdown to HTML, and extracts the headings and text for menus and search. */
import GithubSlugger from 'github-slugger'
import MarkdownIt, { type MarkdownIt as Markdown, type Token } from 'markdown-it'
import { escapeHtml } from './escape-html.js'
import type { Highlighter } from './highlight.js'

export interface Heading {
  readonly level: number
  readonly text: string
  readonly anchor: string
}

/** A heading and its text, up to the next heading. */
export interface Section extends Heading {
  readonly words: string
}

export interface Article {
  readonly title: string
  readonly html: string
  readonly sections: readonly Section[]
}

/** The longest inline code, in characters, that fits on a phone's line. */
const fitsOnPhone = 30

/** Maps a link or image target to its URL on the site. */
export type Follow = (href: string) => string

export class ArticleWriter {
  readonly #markdown: Markdown

  constructor(highlight: Highlighter) {
    // The sources are trusted, and HTML is enabled so that their comments are not rendered as text.
    this.#markdown = new MarkdownIt({ html: true, highlight })
    // Wrap tables, so that on a phone the table scrolls instead of the page.
    this.#markdown.renderer.rules['table_open'] = () => '<div class="wide"><table>\n'
    this.#markdown.renderer.rules['table_close'] = () => '</table></div>\n'
  }

  write(text: string, follow: Follow): Article {
    const tokens = this.#markdown.parse(text, {})
    for (const token of [...tokens, ...tokens.flatMap(({ children }) => children ?? [])]) {
      // Keep short inline code, such as a flag, from wrapping at its dashes.
      if (token.type === 'code_inline' && token.content.length <= fitsOnPhone) token.attrSet('class', 'whole')
      for (const name of ['href', 'src']) {
        const value = token.attrGet(name)
        if (value !== null) token.attrSet(name, follow(String(value)))
      }
    }
    // An empty header cell labels nothing, so make it a data cell.
    for (const [k, token] of tokens.entries())
      if (token.type === 'inline' && token.content === '')
        for (const cell of [tokens[k - 1]!, tokens[k + 1]!]) if (cell.tag === 'th') cell.tag = 'td'
    const sections = this.#sectionsOf(tokens)
    return {
      title: sections.find(({ level }) => level === 1)?.text ?? '',
      html: this.#markdown.renderer.render(tokens, this.#markdown.options, {}),
      sections,
    }
  }

  /** Each heading gets the anchor that GitHub gives it, and a link to itself. */
  #sectionsOf(tokens: readonly Token[]): Section[] {
    const slugger = new GithubSlugger()
    const sections: (Heading & { words: string })[] = []
    for (const [k, token] of tokens.entries()) {
      if (token.type === 'heading_open') {
        const inline = tokens[k + 1]!
        const text = textOf(inline)
        const heading = { level: Number(token.tag.slice(1)), text, anchor: slugger.slug(text) }
        token.attrSet('id', heading.anchor)
        if (heading.level > 1) inline.children!.push(linkTo(heading))
        sections.push({ ...heading, words: '' })
      } else if (token.type === 'inline' && tokens[k - 1]?.type !== 'heading_open') {
        const section = sections.at(-1)
        if (section !== undefined) section.words += `${textOf(token)} `
      }
    }
    return sections
  }
}

function textOf({ children }: Token): string {
  return (children ?? [])
    .map(({ type, content }) => (type === 'softbreak' ? ' ' : type.startsWith('html') ? '' : content))
    .join('')
}

function linkTo({ anchor, text }: Heading): Token {
  const link = new MarkdownIt.Token('html_inline', '', 0)
  link.content = ` <a class="here" href="#${anchor}" aria-label="${escapeHtml(`Link to “${text}”`)}">#</a>`
  return link
}
