/**
 * Reads a YAML or JSON file as editors and shells save it. Scalars stay text, so that `no`, `0123` and `1e3` are never
 * converted behind the caller's back, and every value keeps its line for error messages.
 */
import { closeSync, openSync, readSync } from 'node:fs'
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type Document,
  type Node,
  type Scalar,
  type YAMLError,
  type YAMLMap,
} from 'yaml'
import { didYouMean } from '../argv/did-you-mean.js'
import { CliFailure } from '../failure/cli-failure.js'

export type YamlValue = { readonly line: number } & (
  | { readonly type: 'empty' }
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'list'; readonly items: readonly YamlValue[] }
  | { readonly type: 'map'; readonly entries: readonly YamlEntry[] }
)

export interface YamlEntry {
  readonly key: string
  readonly line: number
  readonly value: YamlValue
}

const maxBytes = 16 * 1_048_576
/** Aliases of aliases can expand a small file without bound. */
const maxValues = 1_000_000
const maxDepth = 32

/**
 * @param path `-` is standard input
 * @throws CliFailure that names the file and the line
 */
export function readYamlFile(path: string): YamlValue {
  let bytes: Buffer
  try {
    bytes = readBounded(path)
  } catch (error) {
    throw CliFailure.usage(`cannot read ${path}: ${(error as Error).message}`)
  }
  return parseYaml(bytes, path)
}

/** @throws CliFailure that names the file and the line */
export function parseYaml(bytes: Uint8Array, path: string): YamlValue {
  const lineCounter = new LineCounter()
  // Pretty errors quote the source, which may hold secrets.
  const document = parseDocument(decode(bytes), { schema: 'failsafe', lineCounter, prettyErrors: false })
  const [error] = [...document.errors, ...document.warnings]
  if (error !== undefined) throw failureAt(path, lineCounter.linePos(error.pos[0]).line, ...explain(error))
  return new Conversion(document, lineCounter, path).valueOf(document.contents, 1, 0)
}

export const failureAt = (path: string, line: number, message: string, advice?: string): CliFailure =>
  CliFailure.usage(`${path === '-' ? 'standard input' : path}, line ${line}: ${message}`, advice)

/** @param advice shown if no known key is similar */
export function unknownKey(
  path: string,
  { key, line }: YamlEntry,
  known: readonly string[],
  advice = `use one of ${known.join(', ')}`,
): CliFailure {
  const meant = didYouMean(key, known)
  const shown = JSON.stringify(key.slice(0, 60))
  return failureAt(
    path,
    line,
    `unknown key ${shown}`,
    meant === undefined ? advice : `did you mean ${meant}?`,
  )
}

function readBounded(path: string): Buffer {
  const file = path === '-' ? 0 : openSync(path, 'r')
  try {
    const chunks: Buffer[] = []
    for (let total = 0; total <= maxBytes;) {
      const chunk = Buffer.allocUnsafe(65_536)
      const count = readSync(file, chunk)
      if (count === 0) return Buffer.concat(chunks)
      chunks.push(Buffer.from(chunk.subarray(0, count)))
      total += count
    }
    throw new Error('it is larger than 16 MiB')
  } finally {
    if (file !== 0) closeSync(file)
  }
}

/** UTF-16 is recognised by its byte order mark, or by the zero byte in the first character. */
function decode(bytes: Uint8Array): string {
  const [first, second] = bytes
  const isLittleEndian = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0)
  const isBigEndian = (first === 0xfe && second === 0xff) || (first === 0 && second !== undefined)
  const swapped = isBigEndian ? Buffer.from(bytes.subarray(0, bytes.length & ~1)).swap16() : bytes
  const text = new TextDecoder(isLittleEndian || isBigEndian ? 'utf-16le' : 'utf-8').decode(swapped)
  // DOS tools end a file with Ctrl-Z.
  return (text.endsWith('\x1a') ? text.slice(0, -1) : text).replace(/^\ufeff+/, '').replace(/\r\n?/g, '\n')
}

const quoteIt = "put the value in single quotes, such as '#'"

function explain({ code, message }: YAMLError): [message: string, advice?: string] {
  switch (code) {
    case 'DUPLICATE_KEY':
      return ['this key appears twice', 'remove one of the two']
    case 'MULTIPLE_DOCS':
      return ['a second YAML document begins here', 'remove the line "---"']
    case 'TAB_AS_INDENT':
      return ['YAML cannot be indented with tabs', 'indent with spaces']
    case 'BAD_DQ_ESCAPE':
      return ['invalid backslash escape in double quotes', "use single quotes, such as 'C:\\jwp'"]
    case 'TAG_RESOLVE_FAILED':
      return ['a value begins with "!", which YAML reads as a tag', quoteIt]
    case 'BAD_ALIAS':
      return ['a value begins with "*" or "&", which YAML reads as an alias or an anchor', quoteIt]
    case 'BAD_SCALAR_START':
      return ['a value begins with a character that YAML reserves', quoteIt]
    case 'BLOCK_AS_IMPLICIT_KEY':
    case 'MULTILINE_IMPLICIT_KEY':
      return ['expected one "key: value" per line', 'check the indentation, and put a space after each colon']
    default:
      // Some messages end with a quotation of the source.
      return [`invalid YAML: ${message.replace(/: .*/s, '')}`, 'check the indentation, quotes and brackets']
  }
}

/** Turns a parsed document into plain values, and resolves aliases and merge keys. */
class Conversion {
  #values = 0

  constructor(
    private readonly document: Document,
    private readonly lineCounter: LineCounter,
    private readonly path: string,
  ) {}

  /** @param parentLine the line of a value that is absent */
  valueOf(node: unknown, parentLine: number, depth: number): YamlValue {
    const offset = (node as Node | null)?.range?.[0]
    const line = offset === undefined ? parentLine : this.lineCounter.linePos(offset).line
    if (++this.#values > maxValues || depth > maxDepth)
      throw failureAt(this.path, line, 'the file has too many or too deeply nested values')
    if (isAlias(node)) {
      const target = node.resolve(this.document)
      if (target !== undefined) return this.valueOf(target, line, depth + 1)
      throw failureAt(this.path, line, 'a value begins with "*", which YAML reads as an alias', quoteIt)
    }
    if (isSeq(node))
      return { type: 'list', line, items: node.items.map((item) => this.valueOf(item, line, depth + 1)) }
    if (isMap(node)) return { type: 'map', line, entries: this.#entriesOf(node, line, depth) }
    return isScalar(node) ? this.#scalarOf(node, line) : { type: 'empty', line }
  }

  #entriesOf(map: YAMLMap, mapLine: number, depth: number): YamlEntry[] {
    const own = map.items.map((pair): YamlEntry => {
      const key = this.valueOf(pair.key, mapLine, depth + 1)
      if (key.type !== 'text') throw failureAt(this.path, key.line, 'expected a key before the colon')
      return { key: key.text, line: key.line, value: this.valueOf(pair.value, key.line, depth + 1) }
    })
    const merge = own.find(({ key }) => key === '<<')
    if (merge?.value.type !== 'map') return own
    const keys = new Set(own.map(({ key }) => key))
    return [...merge.value.entries.filter(({ key }) => !keys.has(key)), ...own.filter((it) => it !== merge)]
  }

  #scalarOf({ value, type, anchor }: Scalar, line: number): YamlValue {
    const text = typeof value === 'string' ? value : ''
    if (text.includes('\ufffd'))
      throw failureAt(this.path, line, 'this line is not valid UTF-8', 'save the file as UTF-8')
    if (type !== 'PLAIN') return { type: 'text', line, text }
    if (text === '' && anchor !== undefined)
      throw failureAt(this.path, line, 'a value begins with "&", which YAML reads as an anchor', quoteIt)
    if (/^[\u2018-\u201f]/.test(text))
      throw failureAt(this.path, line, 'YAML does not know typographic quotes', `use ' or "`)
    // YAML does not count a no-break space, as pasted from a web page, as white space.
    const trimmed = text.trim()
    return /^(|~|null|Null|NULL)$/.test(trimmed)
      ? { type: 'empty', line }
      : { type: 'text', line, text: trimmed }
  }
}
