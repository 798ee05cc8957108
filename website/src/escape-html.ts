/** Escapes text as markdown-it does. It offers its function only on an instance. */
import MarkdownIt from 'markdown-it'

export const escapeHtml: (text: string) => string = new MarkdownIt().utils.escapeHtml
