/** The layout that ACL files and retention files share: one key with a list of flat items. */
import { visibleJson } from '@jwp/protocol'
import { failureAt, unknownKey, type YamlEntry, type YamlValue } from '../../shared/config/yaml-file.js'
import type { RuleSet } from './changes.js'

export interface RuleFormat<Item> {
  /** The file's only key, and the plural noun in messages. */
  readonly list: string
  readonly fields: readonly string[]
  readonly example: string
  readonly maxItems: number
  readonly keyOf: (item: Item) => string
  read(fields: Fields): Item
  write(item: Item): Readonly<Record<string, string | number | boolean | undefined>>
}

/** @throws CliFailure that names the line */
export function rulesIn<Item>(root: YamlValue, path: string, format: RuleFormat<Item>): RuleSet<Item> {
  const { list, maxItems, example } = format
  const items = new Map<string, Item>()
  const lines = new Map<string, number>()
  for (const value of listIn(root, path, format)) {
    const { line } = value
    if (value.type !== 'map') throw failureAt(path, line, 'expected keys and values', `write ${example}`)
    checkKeys(value.entries, format.fields, path)
    const item = format.read(new Fields(value.entries, path, line, example))
    const key = format.keyOf(item)
    if (lines.has(key))
      throw failureAt(path, line, `this entry repeats or contradicts line ${lines.get(key)}`, 'remove one')
    if (items.size === maxItems)
      throw failureAt(
        path,
        line,
        `a cluster holds at most ${maxItems} ${list}`,
        'combine them with wildcards',
      )
    items.set(key, item)
    lines.set(key, line)
  }
  return items
}

/** The values of one key in all items of a valid file. */
export function valuesIn<Item>(
  root: YamlValue,
  format: RuleFormat<Item>,
  key: string,
): { readonly text: string; readonly line: number }[] {
  return listIn(root, '', format)
    .flatMap((item) => (item.type === 'map' ? item.entries : []))
    .flatMap(({ key: its, value }) => (its === key && value.type === 'text' ? value : []))
}

function listIn<Item>(
  root: YamlValue,
  path: string,
  { list, example }: RuleFormat<Item>,
): readonly YamlValue[] {
  if (root.type === 'map') checkKeys(root.entries, [list], path)
  const value = root.type === 'map' ? root.entries[0]?.value : root
  // A failed template or a half-written file must not remove everything.
  if (value === undefined || value.type === 'empty')
    throw failureAt(path, root.line, `the file has no ${list}`, `write "${list}: []" to remove all ${list}`)
  if (value !== root && value.type === 'list') return value.items
  throw failureAt(path, value.line, `expected "${list}:" and a list`, `write ${list}: [${example}]`)
}

function checkKeys(entries: readonly YamlEntry[], known: readonly string[], path: string): void {
  const unknown = entries.find(({ key }) => !known.includes(key))
  if (unknown !== undefined) throw unknownKey(path, unknown, known)
}

/** The fields of one item. An error that a `read` function throws is reported with the field's line. */
export class Fields {
  constructor(
    private readonly entries: readonly YamlEntry[],
    private readonly path: string,
    private readonly line: number,
    private readonly example: string,
  ) {}

  required<Value>(key: string, read: (text: string) => Value): Value {
    return this.optional(key, read) ?? this.reject(`${key} is missing`)
  }

  optional<Value>(key: string, read: (text: string) => Value): Value | undefined {
    const entry = this.entries.find((each) => each.key === key)
    if (entry === undefined) return undefined
    const { value, line } = entry
    if (value.type !== 'text')
      throw failureAt(
        this.path,
        line,
        `${key} needs a single value`,
        'add one or remove the key, and quote a value that begins with # or {',
      )
    try {
      return read(value.text)
    } catch (error) {
      throw failureAt(this.path, line, `${key}: ${(error as Error).message}`)
    }
  }

  reject(message: string): never {
    throw failureAt(this.path, this.line, message, `write, for example, ${this.example}`)
  }
}

/** Turns a validator into a `read` function that throws the validator's error message. */
export const checkedBy =
  (whyNot: (text: string) => string | undefined) =>
  (text: string): string => {
    const objection = whyNot(text)
    if (objection !== undefined) throw new Error(objection)
    return text
  }

/** One sorted line per item. The list is in brackets, so that a file that is truncated anywhere is invalid. */
export function ruleFileText<Item>(items: RuleSet<Item>, format: RuleFormat<Item>): string {
  if (items.size === 0) return `${format.list}: []`
  const lines = [...items.keys()].sort().map((key) => {
    const fields = Object.entries(format.write(items.get(key)!)).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}: ${scalarText(String(value))}`,
    )
    return `    { ${fields.join(', ')} },`
  })
  return [`${format.list}:`, '  [', ...lines, '  ]'].join('\n')
}

const scalarText = (text: string): string =>
  /^(?!null$)\w+$/i.test(text) ? text : visibleJson(JSON.stringify(text))
