/** Highlights code with CSS classes, so that the style sheet controls the light and dark colours. */
import {
  bundledLanguages,
  codeToTokensWithThemes,
  createOnigurumaEngine,
  createShikiInternal,
  loadBuiltinWasm,
  type BundledLanguage,
} from '@gerrit0/mini-shiki'
import { escapeHtml } from './escape-html.js'

const languages: readonly BundledLanguage[] = [
  'css',
  'docker',
  'html',
  'ini',
  'js',
  'json',
  'sh',
  'ts',
  'yaml',
]

/** Syntax scopes by CSS class. The theme uses placeholder colours that are mapped back to these classes. */
const classes: Readonly<Record<string, readonly string[]>> = {
  comment: ['comment', 'punctuation.definition.comment'],
  string: ['string', 'punctuation.definition.string'],
  number: ['constant', 'support.type.property-name', 'entity.other.attribute-name'],
  keyword: ['keyword', 'storage', 'entity.name.tag'],
  name: ['entity.name.function', 'support.function', 'entity.name.type', 'support.class'],
}
const names = Object.keys(classes)
const markOf = (name: string): string => `#${(names.indexOf(name) + 1).toString(16).padStart(6, '0')}`
const nameOfMark = new Map(names.map((name) => [markOf(name).toUpperCase(), name]))

const theme = {
  name: 'marks',
  type: 'light' as const,
  fg: '#000000',
  bg: '#ffffff',
  settings: [
    { settings: { foreground: '#000000', background: '#ffffff' } },
    ...names.map((name) => ({ scope: [...classes[name]!], settings: { foreground: markOf(name) } })),
  ],
}

export type Highlighter = (code: string, language: string) => string

export async function startHighlighter(): Promise<Highlighter> {
  await loadBuiltinWasm()
  const shiki = await createShikiInternal({
    engine: await createOnigurumaEngine(),
    themes: [theme],
    langs: languages.map((language) => bundledLanguages[language]),
  })
  return (code, language) => {
    if (!(languages as readonly string[]).includes(language)) return escapeHtml(code)
    const lines = codeToTokensWithThemes(shiki, code, { lang: language, themes: { light: 'marks' } })
    return lines
      .map((tokens) =>
        tokens
          .map(({ content, variants }) => {
            const name = nameOfMark.get(variants['light']?.color?.toUpperCase() ?? '')
            const text = escapeHtml(content)
            return name === undefined ? text : `<span class="${name}">${text}</span>`
          })
          .join(''),
      )
      .join('\n')
  }
}
