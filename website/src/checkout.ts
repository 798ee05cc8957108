/** Reads the site's sources from the repository, converting other files and folder listings to Markdown. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join, posix } from 'node:path'

const neverOurs = /(^|\/)(node_modules|dist)(\/|$)/
const languages: Readonly<Record<string, string>> = {
  css: 'css',
  Dockerfile: 'docker',
  html: 'html',
  js: 'js',
  json: 'json',
  service: 'ini',
  ts: 'ts',
  yaml: 'yaml',
  yml: 'yaml',
}

export class Checkout {
  /** @param made generated pages that have no file, by path */
  constructor(
    readonly root: string,
    private readonly made: ReadonlyMap<string, string>,
  ) {}

  /** Normalises a link target. A folder resolves to its README if it has one, and otherwise gets a trailing slash. */
  sourceOf(path: string): string {
    if (this.made.has(path)) return path
    const absolute = join(this.root, path)
    if (!statSync(absolute).isDirectory()) return path
    const folder = path.replace(/\/?$/, '/')
    return readdirSync(absolute).includes('README.md') ? `${folder}README.md` : folder
  }

  markdownOf(source: string): string {
    if (source.endsWith('/')) return this.#list(source)
    const text = this.made.get(source) ?? readFileSync(join(this.root, source), 'utf8')
    return source.endsWith('.md') ? text : shown(source, text)
  }

  guides(): string[] {
    return readdirSync(join(this.root, 'docs'), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.md') && !name.includes('decisions/'))
      .map((name) => `docs/${name}`)
  }

  #list(folder: string): string {
    const files = readdirSync(join(this.root, folder), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => posix.relative(join(this.root, folder), join(entry.parentPath, entry.name)))
      .filter((name) => !neverOurs.test(name))
      .sort()
    const lines = files.map((name) => `- [${this.#nameOf(folder, name)}](${encodeURI(name)})`)
    const [first = '', ...more] = basename(folder)
    return `# ${first.toUpperCase()}${more.join('')}\n\n${lines.join('\n')}\n`
  }

  #nameOf(folder: string, name: string): string {
    if (!name.endsWith('.md')) return `\`${name}\``
    return titleOf(this.markdownOf(folder + name)) ?? name
  }
}

const titleOf = (markdown: string): string | undefined => /^# (.+)$/m.exec(markdown)?.[1]

function shown(source: string, text: string): string {
  const name = basename(source)
  const fence = '`'.repeat(8)
  const language = languages[name.split('.').at(-1)!] ?? 'text'
  return `# ${name}\n\n${fence}${language}\n${text.trimEnd()}\n${fence}\n`
}
