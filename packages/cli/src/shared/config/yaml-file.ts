/**
 * Reads a YAML or JSON file as editors and shells save it. Scalars stay text, so that `no`, `0123` and `1e3` are never
 * converted behind the caller's back, and every value keeps its line for error messages.
 */
import {
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  visit,
  type Alias,
  type Node,
  type Scalar,
  type YAMLMap,
} from 'yaml'
import { didYouMean } from '../terminal/did-you-mean.js'
import { CliFailure } from '../failure/cli-failure.js'
import { failureAt, interpretText, readBounded } from './text-file.js'
import {
  maxDepth,
  parseWithin,
  quoteIt,
  tooDeep,
  tooMany,
  type ParsedYaml,
  type YamlLimits,
} from './yaml-syntax.js'

export { failureAt }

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

/** For the files that a running server rereads. */
export const configLimits: YamlLimits = { mebibytes: 1, lines: 20_000, values: 20_000 }
/** For ACL and retention files. The most rules that a cluster holds have about 45,000 keys and values. */
export const ruleFileLimits: YamlLimits = { mebibytes: 16, lines: 100_000, values: 100_000 }

/**
 * @param path `-` is standard input
 * @param interpret turns the values into the result, and reports mistakes with `failureAt`
 * @throws CliFailure that names the file and the line
 */
export function readYamlFile<Result = YamlValue>(
  path: string,
  limits = configLimits,
  interpret?: (root: YamlValue) => Result,
): Result {
  let bytes: Buffer
  try {
    bytes = readBounded(path, limits)
  } catch (error) {
    throw CliFailure.usage(`cannot read ${path}: ${(error as Error).message}`)
  }
  return parseYaml(bytes, path, limits, interpret)
}

/** @throws CliFailure that names the file and the line */
export function parseYaml<Result = YamlValue>(
  bytes: Uint8Array,
  path: string,
  limits = ruleFileLimits,
  interpret = (root: YamlValue): Result => root as Result,
): Result {
  return interpretText(bytes, path, limits, (text) => {
    const parsed = parseWithin(text, path, limits)
    return interpret(new Conversion(parsed, path, limits).valueOf(parsed.document.contents, 1, 0))
  })
}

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

/** Turns a parsed document into plain values, and resolves aliases and merge keys. */
class Conversion {
  /** The library's `Alias.resolve` searches the whole document each time. */
  readonly #targets = new Map<Alias, Node | undefined>()
  /** Aliases can expand a small file without bound, so the limits apply to the result too. */
  #values = 0
  #characters = 0

  constructor(
    private readonly parsed: ParsedYaml,
    private readonly path: string,
    private readonly limits: YamlLimits,
  ) {
    const anchors = new Map<string, Node>()
    visit(parsed.document, (_key, node) => {
      if (isAlias(node)) this.#targets.set(node, anchors.get(node.source))
      else if (isNode(node) && node.anchor !== undefined) anchors.set(node.anchor, node)
    })
  }

  /** @param parentLine the line of a value that is absent */
  valueOf(node: unknown, parentLine: number, depth: number): YamlValue {
    const offset = (node as Node | null)?.range?.[0]
    const line = offset === undefined ? parentLine : this.parsed.lineAt(offset)
    if (depth > maxDepth) throw failureAt(this.path, line, tooDeep)
    if (isAlias(node)) {
      const target = this.#targets.get(node)
      if (target !== undefined) return this.valueOf(target, line, depth + 1)
      throw failureAt(this.path, line, 'a value begins with "*", which YAML reads as an alias', quoteIt)
    }
    if (++this.#values > this.limits.values) throw failureAt(this.path, line, tooMany(this.limits))
    if (isSeq(node))
      return { type: 'list', line, items: node.items.map((item) => this.valueOf(item, line, depth + 1)) }
    if (isMap(node)) return { type: 'map', line, entries: this.#entriesOf(node, line, depth) }
    return isScalar(node) ? this.#scalarOf(node, line) : { type: 'empty', line }
  }

  #entriesOf(map: YAMLMap, mapLine: number, depth: number): YamlEntry[] {
    const own = new Map<string, YamlEntry>()
    for (const pair of map.items) {
      const key = this.valueOf(pair.key, mapLine, depth + 1)
      const { line } = key
      if (key.type !== 'text') throw failureAt(this.path, line, 'expected a key before the colon')
      if (own.has(key.text))
        throw failureAt(this.path, line, 'this key appears twice', 'remove one of the two')
      own.set(key.text, { key: key.text, line, value: this.valueOf(pair.value, line, depth + 1) })
    }
    const merge = own.get('<<')?.value
    const sources = merge?.type === 'list' ? merge.items : [merge]
    if (!sources.every((source) => source?.type === 'map')) return [...own.values()]
    own.delete('<<')
    // The map's own keys win, and then those of the earlier source.
    const merged = new Map<string, YamlEntry>()
    for (const entry of sources.flatMap(({ entries }) => entries))
      if (!own.has(entry.key) && !merged.has(entry.key)) merged.set(entry.key, entry)
    return [...merged.values(), ...own.values()]
  }

  #scalarOf({ value, type, anchor }: Scalar, line: number): YamlValue {
    const text = typeof value === 'string' ? value : ''
    const { mebibytes } = this.limits
    if ((this.#characters += text.length) > mebibytes * 1_048_576)
      throw failureAt(this.path, line, `aliases expand the file to more than ${mebibytes} MiB`)
    if (text.includes('\ufffd'))
      throw failureAt(this.path, line, 'this line is not valid UTF-8', 'save the file as UTF-8')
    if (type !== 'PLAIN') return { type: 'text', line, text }
    if (text === '' && anchor !== undefined)
      throw failureAt(this.path, line, 'a value begins with "&", which YAML reads as an anchor', quoteIt)
    if (/^[\u2018-\u201f]/.test(text))
      throw failureAt(this.path, line, 'YAML does not know typographic quotes', `use ' or "`)
    // YAML does not count a no-break space, as pasted from a web page, as white space.
    if (/\s#/.test(text)) throw failureAt(this.path, line, 'the comment would become part of the value')
    const trimmed = text.trim()
    return /^(|~|null|Null|NULL)$/.test(trimmed)
      ? { type: 'empty', line }
      : { type: 'text', line, text: trimmed }
  }
}
